#include "agent/session/masquerade.h"

#include <netinet/in.h>

#include <algorithm>

#include "agent/base/prefix_map.h"

namespace zq {
namespace {

// Ignores the direction of the scope's ports, its network and its size, so it errs towards a match.
bool may_select(const Scope& scope, const TranslatedConnection& connection) {
  const int protocol = connection.protocol == IPPROTO_ICMPV6 ? int{IPPROTO_ICMP} : int{connection.protocol};
  const auto has_port = [&](const PortRange& range) {
    const auto is_inside = [&](std::uint16_t port) { return range.first <= port && port <= range.last; };
    return is_inside(connection.client.port) || is_inside(connection.server.port);
  };
  for (const auto* ports : {&scope.ports, &scope.source_ports, &scope.destination_ports}) {
    if (!ports->empty() && std::ranges::none_of(*ports, has_port)) return false;
  }
  return scope.protocol == 0 || scope.protocol == protocol;
}

bool is_exempt_connection(const ArmOrder& order, const TranslatedConnection& connection) {
  return std::ranges::any_of(order.exempt, [&](const GateExemption& rule) {
    return (rule.protocol == 0 || rule.protocol == connection.protocol) &&
           (rule.port == 0 || rule.port == connection.server.port) &&
           (rule.any_address || rule.prefix.contains(connection.client.address) ||
            rule.prefix.contains(connection.server.address));
  });
}

}  // namespace

std::vector<std::string> find_masqueraded(const std::vector<TranslatedConnection>& connections, const ArmOrder& order,
                                          const std::vector<MappedPrefix>& address_map, const PodAddresses& pods,
                                          const std::vector<ScheduleEntry>& faults) {
  PrefixMap<std::uint32_t> groups;
  for (const MappedPrefix& entry : address_map) groups.set(entry.prefix, entry.group);
  const auto is_in = [&](const IpAddress& address, std::uint32_t group) {
    const std::uint32_t* const found = groups.find(address);
    return found != nullptr ? *found == group : group != 0 && group == order.external.outside;
  };
  const auto sets_of = [&](const IpAddress& address) { return pods.contains(address) ? pods.at(address) : 0; };
  for (const TranslatedConnection& connection : connections) {
    for (const auto& [pod, other] :
         {std::pair(connection.client, connection.server), std::pair(connection.server, connection.client)}) {
      const int hidden = sets_of(pod.address) & ~sets_of(other.address) & ~sets_of(other.peer);
      if (hidden == 0 || is_exempt_connection(order, connection)) continue;
      // A local client's packets to a Service get the pod's address before they leave the node.
      if (is_in(other.address, order.group) && !is_in(other.peer, order.group)) continue;
      const auto escapes = [&](const FaultSegment& segment) {
        return (pod_set_bit(segment.scope.pod_set) & hidden) != 0 && may_select(segment.scope, connection);
      };
      for (const ScheduleEntry& entry : faults) {
        if (!is_in(other.address, entry.peer) || std::ranges::none_of(entry.segments, escapes)) continue;
        return {fmt::format(
            "cannot apply the fault to the connection from {} to {} port {}: the node translates the pod's address to "
            "{} (NAT); exempt the connection ([[exempt]] in the cluster file), or apply the fault to whole nodes",
            connection.client.address.to_string(), connection.server.address.to_string(), connection.server.port,
            other.peer.to_string())};
      }
    }
  }
  return {};
}

}  // namespace zq
