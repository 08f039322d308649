#include "agent/session/gate_check.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "agent/base/list.h"

namespace zq {

GateCheck::GateCheck(Gate& gate, PathProber& prober, const ArmOrder& order, std::vector<Uplink> uplinks)
    : gate_(gate), prober_(prober), order_(order), uplinks_(std::move(uplinks)) {
  gate.count_probes(order.probe_port);
  before_ = prober.traffic();
}

GateCheck::~GateCheck() { gate_.count_probes(0); }

Status GateCheck::result() const {
  auto traffic = prober_.traffic();
  for (const auto& [peer, earlier] : before_) {
    traffic[peer].sent -= earlier.sent;
    traffic[peer].received -= earlier.received;
  }
  ZQ_TRY(const auto counts, gate_.probe_counts());
  for (const Imbalance& imbalance : find_imbalances(traffic, counts)) {
    const auto target = std::ranges::find(order_.targets, imbalance.peer, &PathTarget::address);
    const std::string probes =
        fmt::format("path probes {} {} ({})", imbalance.direction == Direction::kEgress ? "to" : "from", target->node,
                    imbalance.peer.to_string());
    std::vector<std::string> gates;
    for (const Uplink& uplink : uplinks_) {
      if (imbalance.devices.empty() || contains(imbalance.devices, uplink.index)) gates.push_back(uplink.device);
    }
    if (!imbalance.devices.empty()) {
      return fail(ErrorCode::kRefused,
                  "{} pass the gate twice, on {}, so the gate (zonequake's packet filter) would apply a fault twice",
                  probes, fmt::join(gates, " and on "));
    }
    ZQ_TRY(const bool hidden, is_in_tunnel(uplinks_, imbalance.peer));
    if (hidden) continue;
    return fail(ErrorCode::kRefused,
                "{} do not pass the gate on {}, so the gate (zonequake's packet filter) cannot inject a fault into "
                "this traffic",
                probes, fmt::join(gates, " or on "));
  }
  return {};
}

}  // namespace zq
