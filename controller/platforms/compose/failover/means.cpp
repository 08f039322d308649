#include "controller/platforms/compose/failover/means.h"

#include <algorithm>

#include "controller/platforms/compose/failover/copied_nodes.h"
#include "controller/platforms/compose/failover/message_gate_in_copy.h"
#include "controller/platforms/compose/failover/names.h"
#include "controller/platforms/compose/failover/protocols.h"
#include "controller/platforms/compose/failover/store_in_copy.h"

namespace zq::compose {
namespace {

Result<std::string> why_name_stays(const CopiedNodes& nodes, const Node& node, const std::set<std::uint16_t>& ports) {
  const Result<ContainerNames> names = ContainerNames::open(nodes.network_of(node));
  if (!names) return names.error().message;
  if (std::ranges::none_of(node.addresses, [&](const IpPrefix& own) { return names->answers(own.address()) > 0; }))
    return "no program has looked it up, so they must know its address";
  ZQ_TRY(const auto on_all, nodes.sockets_of(node, [&](const KernelSocket& socket) {
    const Flow::End& own = socket.flow.first;
    return socket.state == KernelSocket::State::kListening && own.address == IpAddress() && ports.contains(own.port);
  }));
  return on_all.empty() ? "it listens only on its present address, and not on 0.0.0.0" : "";
}

class MeansOfCopy final : public FailoverMeans {
 public:
  Status check(const Cluster& cluster) const override {
    if (!cluster.is_attached()) return {};
    return fail(
        ErrorCode::kInput,
        "cannot imitate a failover in the running project {}: that changes its names and ends its connections, so "
        "it needs a copy; run `docker compose stop` first, or name its stores with --store for the failovers that keep "
        "the address",
        cluster.name);
  }

  Result<ServerFacts> inspect(const Cluster& cluster, const Node& node,
                              const std::set<std::uint16_t>& ports) const override {
    ZQ_TRY(const CopiedNodes nodes, CopiedNodes::open(cluster));
    ServerFacts facts;
    ZQ_RETURN_IF_ERROR(nodes.enter(node, [&] {
      for (const std::uint16_t port : ports)
        facts.protocol = std::min(facts.protocol, protocol_of({node.addresses.front().address(), port}));
      return Status();
    }));
    ZQ_TRY(facts.why_name_stays, why_name_stays(nodes, node, ports));
    return facts;
  }

  Result<std::unique_ptr<StoreImitation>> imitate(const Cluster& cluster, const Node& store,
                                                  const Failover& failover) const override {
    return imitate_in_copy(cluster, store, failover);
  }

  Result<std::unique_ptr<MessageGate>> open_gate(const Cluster& cluster, const Node& store) const override {
    return open_message_gate(cluster, store);
  }
};

}  // namespace

const FailoverMeans& means_of_copy() {
  static const MeansOfCopy instance;
  return instance;
}

}  // namespace zq::compose
