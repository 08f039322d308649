#include "agent/dataplane/gate/placement.h"

#include <net/if.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "agent/base/list.h"

namespace zq {
namespace {

// Classifies a network device, in order to decide whether the gate is attached to it.
enum class Nature {
  kSilent,         // its traffic never leaves the node
  kStacked,        // e.g. a bond or VLAN: its ports or its parent device carry its frames
  kNic,            // its frames leave the node here
  kContainerPort,  // leads to another namespace or a VM, inside or outside the node
  kTunnel,         // other devices carry its packets, encapsulated
};

constexpr std::string_view kSilentKinds[] = {"dummy", "ifb", "nlmon", "vsockmon", "vcan", "vxcan"};
constexpr std::string_view kMasterKinds[] = {"bridge", "bond", "team", "vrf", "hsr", "openvswitch", "batadv"};
constexpr std::string_view kTunnelKinds[] = {"vxlan",     "geneve",    "gre",  "gretap",    "erspan",  "ip6gre",
                                             "ip6gretap", "ip6erspan", "ipip", "sit",       "ip6tnl",  "vti",
                                             "vti6",      "xfrm",      "tun",  "wireguard", "bareudp", "gtp"};
// The gate on a NIC can parse the inner packets of these tunnels; see bpf/gate_tunnel.h.
constexpr std::string_view kReadableKinds[] = {"vxlan",     "geneve", "gre", "gretap", "ip6gre",
                                               "ip6gretap", "ipip",   "sit", "ip6tnl"};
// Devices whose parent does not see their IP packets: MACsec encrypts them, and an InfiniBand partition bypasses it.
constexpr std::string_view kApartKinds[] = {"macsec", "ipoib"};

class Placement {
 public:
  explicit Placement(const Surroundings& around) : around_(around) {
    for (const Link& link : around.links) devices_[link.index].link = &link;
    for (const Link& link : around.links) {
      const auto master = devices_.find(link.master);
      if (master != devices_.end()) master->second.members.push_back(link.index);
    }
    for (auto& [index, device] : devices_) device.nature = nature_of(device);
    for (const auto& [index, device] : devices_) {
      if (device.nature != Nature::kNic) continue;
      for (const unsigned part : device.members) devices_.at(part).nature = Nature::kSilent;
    }
  }

  std::set<unsigned> place() {
    gated_ = nics();
    is_container_ = gated_.empty();
    place_on_relayed_tunnels();
    place_on_ways();
    if (is_container_) place_on_other_container_ports();
    place_on_silent_tunnels();
    return gated_;
  }

  std::set<unsigned> ways_out() {
    gated_ = nics();
    if (gated_.empty()) return select(routed().nics, Nature::kContainerPort);
    place_on_ways();
    return gated_;
  }

  [[nodiscard]] std::set<unsigned> backstops(const std::set<unsigned>& gates) const {
    std::set<unsigned> used;
    for (const unsigned way : around_.ways) used.merge(bottoms_of(way));
    // Include every layer 3 tunnel with a route, as node addresses may later be routed through it. Skip TAP devices
    // that lead to no node, because they belong to VMs.
    for (const Route& route : around_.routes) {
      const Link* const link = find_link(around_.links, route.device);
      if (link != nullptr && link->framing == LinkFraming::kBare) used.insert(route.device);
    }
    std::set<unsigned> tunnels = select(used, Nature::kTunnel);
    std::erase_if(tunnels, [&](unsigned tunnel) {
      const Link& link = *devices_.at(tunnel).link;
      return gates.contains(tunnel) || is_readable(link) || leads_to_node(link);
    });
    return tunnels;
  }

  [[nodiscard]] WayOut way_out(const std::set<unsigned>& gates, unsigned device) const {
    const auto bottoms = bottoms_of(device);
    const auto gated = [&](unsigned index) { return gates.contains(index); };
    // With both ends of a veth pair in this namespace, the packet comes back and is routed again from there.
    if (bottoms.empty() || gated(base_of(device)) || std::ranges::any_of(bottoms, gated)) {
      return WayOut::kGated;
    }
    return select(bottoms, Nature::kTunnel).empty() ? WayOut::kUngated : WayOut::kTunnel;
  }

 private:
  struct Device {
    const Link* link = nullptr;
    Nature nature = Nature::kSilent;
    std::vector<unsigned> members;
  };

  [[nodiscard]] std::set<unsigned> nics() const {
    std::set<unsigned> nics;
    for (const auto& [index, device] : devices_) {
      if (device.nature == Nature::kNic) nics.insert(index);
    }
    return nics;
  }
  static bool is_readable(const Link& tunnel) { return contains(kReadableKinds, tunnel.kind); }
  [[nodiscard]] bool leads_to_node(const Link& tunnel) const {
    return std::ranges::any_of(tunnel.far_ends, [&](const IpAddress& end) { return around_.nodes.contains(end); });
  }

  static Nature nature_of(const Device& device) {
    const Link& link = *device.link;
    if ((link.flags & IFF_LOOPBACK) != 0 || contains(kSilentKinds, link.kind)) {
      return Nature::kSilent;
    }
    // A NIC that is the master of other NICs is a Hyper-V or virtio failover device. Only the master sees all traffic.
    if (!device.members.empty() && link.kind.empty()) return Nature::kNic;
    if (contains(kMasterKinds, link.kind) || !device.members.empty()) return Nature::kStacked;
    if (contains(kTunnelKinds, link.kind) && !link.lower_away) {
      // A tun device that is a bridge port is the NIC of a VM.
      return link.kind == "tun" && link.master != 0 ? Nature::kContainerPort : Nature::kTunnel;
    }
    if (link.lower != 0 && !contains(kApartKinds, link.kind)) return Nature::kStacked;
    return link.kind == "veth" || link.kind == "netkit" ? Nature::kContainerPort : Nature::kNic;
  }

  // Returns the lowest devices that carry a device's frames, or the device itself if it is not stacked. Returns nothing
  // for a veth whose peer is in this namespace, because its packets come back and leave through another device.
  [[nodiscard]] std::set<unsigned> bottoms_of(unsigned index) const {
    std::set<unsigned> seen;
    std::set<unsigned> bottoms;
    descend(index, seen, bottoms);
    return bottoms;
  }
  void descend(unsigned index, std::set<unsigned>& seen, std::set<unsigned>& bottoms) const {
    const auto found = devices_.find(index);
    if (found == devices_.end() || !seen.insert(index).second) return;
    const Device& device = found->second;
    if (device.nature == Nature::kSilent) return;
    if (device.nature != Nature::kStacked) {
      bottoms.insert(index);
    } else if (device.members.empty()) {
      descend(device.link->lower, seen, bottoms);
    } else {
      for (const unsigned member : device.members) descend(member, seen, bottoms);
    }
  }
  // Follows the parent devices (as of a VLAN) down to the first that has ports, like a bond, or is not stacked on one.
  [[nodiscard]] unsigned base_of(unsigned index) const {
    std::set<unsigned> seen;
    while (seen.insert(index).second) {
      const Device& device = devices_.at(index);
      const bool on_another = device.nature == Nature::kStacked && device.members.empty();
      if (!on_another || !devices_.contains(device.link->lower)) break;
      index = device.link->lower;
    }
    return index;
  }

  [[nodiscard]] std::set<unsigned> select(const std::set<unsigned>& devices, Nature nature) const {
    std::set<unsigned> selected;
    for (const unsigned device : devices) {
      if (devices_.at(device).nature == nature) selected.insert(device);
    }
    return selected;
  }
  [[nodiscard]] bool any_gated(const std::set<unsigned>& devices) const {
    return std::ranges::any_of(devices, [&](unsigned device) { return gated_.contains(device); });
  }

  // Puts a gate on tunnels that it cannot parse and that end at a relay, because the NIC sees only the relay's address.
  void place_on_relayed_tunnels() {
    for (const auto& [index, device] : devices_) {
      const Link& link = *device.link;
      if (device.nature != Nature::kTunnel || link.far_ends.empty()) continue;
      if (!is_readable(link) && !leads_to_node(link)) gated_.insert(index);
    }
  }

  // Puts a gate on devices such as veths if routes leave the node through them instead of through a NIC.
  void place_on_ways() {
    std::set<unsigned> ways = around_.ways;
    for (const Route& route : around_.routes) {
      if (route.gateway && devices_.contains(route.device)) ways.insert(route.device);
    }
    for (const unsigned way : ways) {
      const auto bottoms = bottoms_of(way);
      const auto container_ports = select(bottoms, Nature::kContainerPort);
      if (is_container_) {
        gated_.insert(container_ports.begin(), container_ports.end());
      } else if (!container_ports.empty() && select(bottoms, Nature::kTunnel).empty() && !any_gated(bottoms)) {
        // Ports appear and disappear with their containers, so gate the bridge that joins them.
        gated_.insert(base_of(way));
      }
    }
  }

  // Inside a container, its own interfaces and the ports of nested containers are all veths, and only routes
  // distinguish them: host routes and routes through a bridge lead to nested containers. RoutedDevices holds both
  // kinds, with each bridge, bond or VLAN replaced by the devices beneath it.
  struct RoutedDevices {
    std::set<unsigned> nics, containers;
  };
  [[nodiscard]] RoutedDevices routed() const {
    std::set<std::pair<unsigned, bool>> devices;  // ifindex; whether it leads to containers
    for (const Route& route : around_.routes) {
      if (!devices_.contains(route.device)) continue;
      const bool joined = !devices_.at(base_of(route.device)).members.empty();
      devices.emplace(route.device, joined || route.one_host);
    }
    RoutedDevices found;
    for (const auto& [device, to_containers] : devices) {
      (to_containers ? found.containers : found.nics).merge(bottoms_of(device));
    }
    return found;
  }

  // Gates every veth except those of nested containers. A needless gate is harmless, as no other node's packets pass
  // it.
  void place_on_other_container_ports() {
    const auto [nics, containers] = routed();
    for (const auto& [index, device] : devices_) {
      const bool is_inside = containers.contains(index) && !nics.contains(index);
      if (device.nature == Nature::kContainerPort && !is_inside) gated_.insert(index);
    }
  }

  // Gates tunnels whose remote endpoint is unknown. This is unnecessary if some node is reached outside of a tunnel,
  // because the NIC then sees node addresses on the outer packets.
  void place_on_silent_tunnels() {
    std::set<unsigned> tunnels;
    for (const unsigned way : around_.ways) {
      const auto bottoms = bottoms_of(way);
      const auto found = select(bottoms, Nature::kTunnel);
      if (found.empty() && !bottoms.empty()) return;
      if (!any_gated(bottoms)) tunnels.insert(found.begin(), found.end());
    }
    // A tunnel that was created elsewhere and moved into this container has no NIC in this namespace.
    const bool has_no_gates = gated_.empty();
    for (const unsigned tunnel : tunnels) {
      const Link& link = *devices_.at(tunnel).link;
      if (has_no_gates || (link.far_ends.empty() && !is_readable(link))) gated_.insert(tunnel);
    }
  }

  const Surroundings& around_;
  std::map<unsigned, Device> devices_;
  std::set<unsigned> gated_;
  bool is_container_ = false;  // this namespace has no NIC
};

}  // namespace

std::set<unsigned> place_gates(const Surroundings& around) { return Placement(around).place(); }

std::set<unsigned> find_ways_out(const Surroundings& around) { return Placement(around).ways_out(); }

std::set<unsigned> place_backstops(const Surroundings& around, const std::set<unsigned>& gates) {
  return Placement(around).backstops(gates);
}

WayOut way_out(const std::vector<Link>& links, const std::set<unsigned>& gates, unsigned device) {
  const Surroundings around{.links = links, .routes = {}, .ways = {}, .nodes = {}};
  return Placement(around).way_out(gates, device);
}

}  // namespace zq
