#include "agent/session/containers.h"

#include <algorithm>
#include <optional>

namespace zq {
namespace {

// The two ends of a veth or netkit pair are peers: neither is stacked on the other, as a VLAN is on its NIC.
bool is_pair_end(const Link& link) { return link.kind == "veth" || link.kind == "netkit"; }

class Machine {
 public:
  Machine(const Surroundings& around, int own, const std::vector<OtherNetns>& others)
      : links_(around.links), gates_(place_gates(around)), own_(own), others_(others) {
    for (const Route& route : around.routes) {
      if (route.gateway) gateways_.insert(route.device);
    }
  }

  Containers containers() {
    for (const Link& container_port : links_) {
      if (!is_container_port(container_port) || container_port.away_netns == own_ || !leads_in(container_port))
        continue;
      containers_.container_ports.insert(container_port.index);
      containers_.by.emplace(container_port.away_netns, joined_by(links_, container_port.index));
    }
    // Containers can be nested, so repeat until no new one is found.
    for (bool more = true; more;) {
      more = false;
      for (const OtherNetns& other : others_) {
        if (other.id == own_ || containers_.by.contains(other.id)) continue;
        const auto device = carrier_of(other);
        if (device) containers_.by.emplace(other.id, *device);
        more = more || device.has_value();
      }
    }
    return containers_;
  }

 private:
  static bool is_container_port(const Link& link) { return is_pair_end(link) && link.lower_away; }

  [[nodiscard]] bool is_port_there(int netns, unsigned index) const {
    const auto other = std::ranges::find(others_, netns, &OtherNetns::id);
    return other != others_.end() && is_port(other->links, index);
  }

  [[nodiscard]] bool leads_out(const Link& container_port) const {
    return gateways_.contains(container_port.index) ||
           is_port_there(container_port.away_netns, container_port.away_index);
  }

  [[nodiscard]] bool leads_in(const Link& container_port) const {
    if (!gates_.empty() && way_out(links_, gates_, container_port.index) == WayOut::kUngated) return true;
    // If the node is itself a container, its uplink looks like a device to a container, except that it ends at a bridge
    // or has a gateway. The other such devices lead to containers, but only if an uplink was recognised in this way.
    return !leads_out(container_port) &&
           std::ranges::any_of(links_, [&](const Link& link) { return is_container_port(link) && leads_out(link); });
  }

  // Returns the node's device that carries the namespace's packets, if there is one.
  [[nodiscard]] std::optional<unsigned> carrier_of(const OtherNetns& other) const {
    for (const Link& link : other.links) {
      if (!link.lower_away) continue;
      if (!is_pair_end(link) && link.away_netns == own_) return link.away_index;
      const auto host = containers_.by.find(link.away_netns);
      if (host == containers_.by.end()) continue;
      const bool behind_a_port = link.master == 0 && is_port_there(link.away_netns, link.away_index);
      if (!is_pair_end(link) || behind_a_port) return host->second;
    }
    return std::nullopt;
  }

  const std::vector<Link>& links_;
  const std::set<unsigned> gates_;
  std::set<unsigned> gateways_;  // devices with a gateway behind them
  const int own_;
  const std::vector<OtherNetns>& others_;
  Containers containers_;
};

}  // namespace

Containers find_containers(const Surroundings& around, int own, const std::vector<OtherNetns>& others) {
  return Machine(around, own, others).containers();
}

std::set<unsigned> find_own_nics(const OtherNetns& container, int own, const Containers& containers) {
  const Surroundings inside{.links = container.links, .routes = {}, .ways = {}, .nodes = {}};
  std::set<unsigned> nics = find_ways_out(inside);
  std::erase_if(nics, [&](unsigned nic) {
    const Link& link = *find_link(container.links, nic);
    return link.lower_away && (link.away_netns == own || containers.by.contains(link.away_netns));
  });
  return nics;
}

std::set<unsigned> find_inner_bridges(const Surroundings& around) {
  std::set<unsigned> inner;
  const std::set<unsigned> gates = place_gates(around);
  if (gates.empty()) return inner;  // the uplinks are unknown
  for (const Link& bridge : around.links) {
    if (bridge.kind != "bridge") continue;
    bool has_ports = false;
    bool has_pair = false;  // a veth pair may connect it to another bridge
    for (const Link& link : around.links) {
      has_ports = has_ports || link.master == bridge.index;
      has_pair = has_pair || (link.master == bridge.index && link.lower != 0 && is_pair_end(link));
    }
    if (has_pair) continue;
    if (!has_ports || way_out(around.links, gates, bridge.index) == WayOut::kUngated) {
      inner.insert(bridge.index);
    }
  }
  return inner;
}

unsigned joined_by(const std::vector<Link>& links, unsigned device) {
  return is_port(links, device) ? find_link(links, device)->master : device;
}

}  // namespace zq
