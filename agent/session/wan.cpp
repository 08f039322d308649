#include "agent/session/wan.h"

#include <fmt/ranges.h>
#include <net/if.h>
#include <poll.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <set>

#include "agent/base/wan_links.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/os/file.h"
#include "agent/os/unique_fd.h"
#include "agent/session/lease_keeper.h"
#include "agent/session/records.h"
#include "agent/session/serve.h"

namespace zq {
namespace {

constexpr Nanos kLease = std::chrono::seconds(3);
constexpr Nanos kForever = std::chrono::hours(24 * 365 * 50);
constexpr auto kStopCheck = std::chrono::milliseconds(500);

// Waits up to kStopCheck for a signal, and returns whether one arrived.
bool wait_for_signal(const UniqueFd& signals) {
  pollfd polled{signals.get(), POLLIN, 0};
  return ::poll(&polled, 1, static_cast<int>(kStopCheck.count())) > 0;
}

Result<WanConfig> read_config(const std::string& path) {
  ZQ_TRY(const std::string text, read_file(path));
  auto config = parse_wan_config(text);
  if (!config) return std::unexpected(std::move(config).error().with_context("--config " + path));
  return config;
}

// The packet filter has one traffic group per direction of WAN link n: 2n from zone a to zone b, and 2n + 1 back.
Result<GateConfig> gate_config(const WanConfig& config) {
  GateConfig gate;
  const auto zones = static_cast<std::uint32_t>(config.zones.size());
  gate.groups = static_cast<std::uint32_t>(2 * config.links.size());
  gate.transit.zones = zones;
  gate.transit.groups.assign(std::size_t{zones} * zones, kNoGroup);
  std::set<std::uint32_t> linked;
  for (std::uint32_t i = 0; i < config.links.size(); ++i) {
    for (const WanLink::Pair& pair : config.links[i].pairs) {
      gate.transit.groups[pair.a * zones + pair.b] = 2 * i;
      gate.transit.groups[pair.b * zones + pair.a] = 2 * i + 1;
      linked.insert({pair.a, pair.b});
    }
  }
  for (std::uint32_t i = 0; i < zones; ++i) {
    const WanZone& zone = config.zones[i];
    for (const IpPrefix& address : zone.addresses) gate.address_map.push_back({address, i});
    if (!linked.contains(i)) continue;
    const unsigned index = ::if_nametoindex(zone.device.c_str());
    if (index == 0) return fail_errno(errno, fmt::format("device {}", zone.device));
    gate.uplinks.push_back({zone.device, index});
  }
  return gate;
}

// Impairs packets at the router's egress, as they enter a zone.
FaultSchedule gate_schedule(const WanConfig& config) {
  FaultSchedule schedule;
  schedule.start = mono_now();
  for (std::uint32_t i = 0; i < config.links.size(); ++i) {
    schedule.impairments.push_back(config.links[i].impairment);
    const FaultSegment segment{.window = {Nanos{0}, kForever}, .treatment = Treatment::kImpair, .impairment = i};
    for (const std::uint32_t group : {2 * i, 2 * i + 1}) {
      schedule.entries.push_back({Direction::kEgress, group, {segment}});
    }
  }
  return schedule;
}

// Returns when a signal arrives, or with an error when the links are no longer emulated as requested.
Status keep_up(const Gate& gate, const LeaseKeeper& keeper, const UniqueFd& signals) {
  while (!wait_for_signal(signals)) {
    ZQ_TRY(auto found, gate.violations());
    if (auto failure = keeper.failure()) found.push_back(std::move(*failure));
    if (found.empty()) continue;
    return fail(ErrorCode::kUnavailable, "cannot keep emulating the WAN links: {}", fmt::join(found, "; "));
  }
  return {};
}

}  // namespace

Status run_wan(const std::string& config_file, const std::string& state_dir) {
  ZQ_TRY(const WanConfig config, read_config(config_file));
  ZQ_TRY(const UniqueFd lock, lock_state_dir(state_dir));
  const std::string ready = state_dir + "/ready";
  ::unlink(ready.c_str());
  ZQ_TRY(const auto removed, clean_leftovers(state_dir));
  for (const auto& line : removed) spdlog::warn("removed leftover of a previous agent: {}", line);
  ZQ_TRY(const UniqueFd signals, take_signals({SIGTERM, SIGINT}));
  ZQ_TRY(const GateConfig for_gate, gate_config(config));
  ZQ_TRY(Gate gate, Gate::attach(for_gate, state_dir));
  ZQ_RETURN_IF_ERROR(gate.load(gate_schedule(config)));
  ZQ_TRY(auto keeper, LeaseKeeper::start(gate, kLease, kForever));
  for (const WanLink& link : config.links) {
    spdlog::info("emulating {}", describe_link(link.a, link.b, link.impairment));
  }
  std::ofstream(ready) << ::getpid() << '\n';

  Status kept = keep_up(gate, *keeper, signals);
  ::unlink(ready.c_str());
  keeper.reset();
  if (auto ended = gate.end_lease().and_then([&] { return gate.detach(); }); !ended) {
    if (kept) return ended;
    spdlog::error("{}", ended.error().message);
  }
  spdlog::info("stopped emulating the WAN links");
  return kept;
}

}  // namespace zq
