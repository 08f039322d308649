#include "controller/plan/scopes.h"

#include <netinet/in.h>

#include <algorithm>
#include <utility>

namespace zq {

namespace {

using Ports = std::vector<PortRange>;

Ports intersect(const Ports& left, const Ports& right) {
  Ports both;
  for (const PortRange& a : left) {
    for (const PortRange& b : right) {
      const PortRange range{std::max(a.first, b.first), std::min(a.last, b.last)};
      if (range.first <= range.last) both.push_back(range);
    }
  }
  return both;
}

Ports or_any(const Ports& ports) { return ports.empty() ? Ports{PortRange{0, 65535}} : ports; }

bool protocols_overlap(const Scope& first, const Scope& second) {
  if (first.protocol != 0 && second.protocol != 0) return first.protocol == second.protocol;
  const Scope& open = first.protocol == 0 ? first : second;
  const std::uint8_t protocol = std::max(first.protocol, second.protocol);
  return protocol == 0 || !names_ports(open) || has_ports(protocol);
}

}  // namespace

bool names_ports(const Scope& scope) {
  return !scope.ports.empty() || !scope.source_ports.empty() || !scope.destination_ports.empty();
}

Scope reversed(Scope scope) {
  std::swap(scope.source_ports, scope.destination_ports);
  return scope;
}

bool overlap(const Scope& left, const Scope& right) {
  if (!protocols_overlap(left, right)) return false;
  const Ports source = intersect(or_any(left.source_ports), or_any(right.source_ports));
  const Ports destination = intersect(or_any(left.destination_ports), or_any(right.destination_ports));
  if (source.empty() || destination.empty()) return false;
  // Each scope's `ports` must match the source port or the destination port.
  const Ports first = or_any(left.ports);
  const Ports second = or_any(right.ports);
  const Ports source_first = intersect(source, first);
  const Ports source_second = intersect(source, second);
  const Ports destination_first = intersect(destination, first);
  const Ports destination_second = intersect(destination, second);
  return (!source_first.empty() && !destination_second.empty()) ||
         (!source_second.empty() && !destination_first.empty()) || !intersect(source_first, second).empty() ||
         !intersect(destination_first, second).empty();
}

bool carries_connections(const Scope& scope) {
  return scope.protocol == 0 || scope.protocol == IPPROTO_TCP || scope.protocol == IPPROTO_UDP;
}

}  // namespace zq
