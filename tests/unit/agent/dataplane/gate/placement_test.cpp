// Devices that get a gate in each topology, as tried with a counter on every device: see
// place_gates().
#include "agent/dataplane/gate/placement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <net/if.h>

#include <algorithm>
#include <stdexcept>
#include <string>

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr const char* kNode = "10.66.0.2";  // another node
constexpr const char* kHub = "10.99.0.1";   // no node

struct Device {
  std::string name;
  std::string kind = {};
  std::string on = {};       // the device that it sits on, or a pair's other end
  std::string port_of = {};  // a bridge, bond or VRF
  bool away = false;         // the device `on` is in another namespace
  std::vector<std::string> leads_to = {};
};

// Builds a node's network. Names come before they are used.
class Network {
 public:
  Network() {
    add({.name = "lo"});
    around_.links.front().flags = IFF_LOOPBACK;
    around_.nodes = {*IpAddress::parse(kNode)};
  }
  Network& add(const Device& device) {
    Link link;
    link.index = static_cast<unsigned>(around_.links.size() + 1);
    link.name = device.name;
    link.kind = device.kind;
    link.lower = device.on.empty() ? 0 : index(device.on);
    link.master = device.port_of.empty() ? 0 : index(device.port_of);
    link.lower_away = device.away;
    if (device.name.starts_with("tun") || device.kind == "wireguard") link.framing = LinkFraming::kBare;
    for (const std::string& end : device.leads_to) link.far_ends.push_back(*IpAddress::parse(end));
    around_.links.push_back(link);
    return *this;
  }
  // Adds a pair of devices whose ends are both in this namespace.
  Network& pair(const Device& a, const Device& b) {
    add(a).add(b);
    around_.links.at(index(a.name) - 1).lower = index(b.name);
    around_.links.at(index(b.name) - 1).lower = index(a.name);
    return *this;
  }
  Network& gateway(const std::string& device) { return route({index(device), true, false}); }
  Network& subnet(const std::string& device) { return route({index(device), false, false}); }
  Network& host(const std::string& device) { return route({index(device), false, true}); }
  // Marks a device by which other nodes are reached.
  Network& way(const std::string& device) {
    around_.ways.insert(index(device));
    return *this;
  }

  [[nodiscard]] WayOut way_out_by(const std::string& device) const {
    return way_out(around_.links, place_gates(around_), index(device));
  }
  [[nodiscard]] std::vector<std::string> gates() const { return names_of(place_gates(around_)); }
  [[nodiscard]] std::vector<std::string> backstops() const {
    return names_of(place_backstops(around_, place_gates(around_)));
  }
  [[nodiscard]] std::vector<std::string> ways_out() const { return names_of(find_ways_out(around_)); }

 private:
  [[nodiscard]] std::vector<std::string> names_of(const std::set<unsigned>& devices) const {
    std::vector<std::string> names;
    for (const unsigned device : devices) names.push_back(around_.links[device - 1].name);
    return names;
  }
  Network& route(const Route& route) {
    around_.routes.push_back(route);
    return *this;
  }
  [[nodiscard]] unsigned index(const std::string& name) const {
    const auto found = std::ranges::find(around_.links, name, &Link::name);
    if (found == around_.links.end()) throw std::logic_error("no device " + name);
    return found->index;
  }

  Surroundings around_;
};

// A machine with a NIC by which it reaches the others.
Network machine() {
  Network network;
  network.add({.name = "eth0"}).subnet("eth0").gateway("eth0").way("eth0");
  return network;
}

// A container: its NIC is one end of a pair.
Network container() {
  Network network;
  network.add({.name = "eth0", .kind = "veth", .away = true});
  network.subnet("eth0").gateway("eth0").way("eth0");
  return network;
}

TEST(Placement, EveryNicWhateverRoutesSay) {
  EXPECT_THAT(machine().gates(), ElementsAre("eth0"));
  EXPECT_THAT(machine().add({.name = "eth1"}).gates(), ElementsAre("eth0", "eth1"))
      << "routed by source address, or only containers use it";
  EXPECT_THAT(
      machine().add({.name = "blue", .kind = "vrf"}).add({.name = "eth1", .port_of = "blue"}).subnet("eth1").gates(),
      ElementsAre("eth0", "eth1"));
}

TEST(Placement, NeverAlsoWhatStandsOnANic) {
  EXPECT_THAT(machine()
                  .add({.name = "eth0.5", .kind = "vlan", .on = "eth0"})
                  .add({.name = "mac0", .kind = "macvlan", .on = "eth0"})
                  .add({.name = "ipv0", .kind = "ipvlan", .on = "eth0"})
                  .way("eth0.5")
                  .way("mac0")
                  .gates(),
              ElementsAre("eth0"));
  Network bonded;
  bonded.add({.name = "bond0", .kind = "bond"})
      .add({.name = "eth0", .port_of = "bond0"})
      .add({.name = "eth1", .port_of = "bond0"})
      .add({.name = "br0", .kind = "bridge"})
      .add({.name = "bond0.5", .kind = "vlan", .on = "bond0", .port_of = "br0"})
      .gateway("br0")
      .way("br0");
  EXPECT_THAT(bonded.gates(), ElementsAre("eth0", "eth1"));
  EXPECT_THAT(machine().add({.name = "vf0", .port_of = "eth0"}).gates(), ElementsAre("eth0"))
      << "of Hyper-V: the part comes and goes, and not all packets pass it";
}

TEST(Placement, UnlessTheNicCannotReadIt) {
  EXPECT_THAT(machine().add({.name = "sec0", .kind = "macsec", .on = "eth0"}).gates(), ElementsAre("eth0", "sec0"));
  EXPECT_THAT(machine().add({.name = "ib0.8001", .kind = "ipoib", .on = "eth0"}).gates(),
              ElementsAre("eth0", "ib0.8001"));
}

TEST(Placement, ContainersOfAMachineAreBehindItsNic) {
  Network bridged;
  bridged.add({.name = "br0", .kind = "bridge"})
      .add({.name = "eth0", .port_of = "br0"})
      .add({.name = "veth1", .kind = "veth", .port_of = "br0", .away = true})
      .add({.name = "tap1", .kind = "tun", .port_of = "br0"})
      .gateway("br0")
      .way("br0");
  EXPECT_THAT(bridged.gates(), ElementsAre("eth0"));
  EXPECT_THAT(machine()
                  .add({.name = "br1", .kind = "bridge"})
                  .add({.name = "eth1", .port_of = "br1"})
                  .add({.name = "veth1", .kind = "veth", .port_of = "br1", .away = true})
                  .gates(),
              ElementsAre("eth0", "eth1"))
      << "a NIC for containers only";
  EXPECT_THAT(machine()
                  .add({.name = "cali1", .kind = "veth", .away = true})
                  .host("cali1")
                  .add({.name = "docker0", .kind = "bridge"})
                  .add({.name = "veth1", .kind = "veth", .port_of = "docker0", .away = true})
                  .subnet("docker0")
                  .gates(),
              ElementsAre("eth0"))
      << "routed and masqueraded containers";
}

TEST(Placement, ContainersThatAreNodesThemselves) {
  EXPECT_THAT(machine()
                  .add({.name = "docker0", .kind = "bridge"})
                  .add({.name = "veth1", .kind = "veth", .port_of = "docker0", .away = true})
                  .add({.name = "veth2", .kind = "veth", .port_of = "docker0", .away = true})
                  .way("docker0")
                  .gates(),
              ElementsAre("eth0", "docker0"))
      << "the containers' own ends go when they die";
  EXPECT_THAT(machine().add({.name = "veth1", .kind = "veth", .away = true}).way("veth1").gates(),
              ElementsAre("eth0", "veth1"));
}

TEST(Placement, AWayOutThroughAContainer) {
  EXPECT_THAT(machine().add({.name = "vpn0", .kind = "veth", .away = true}).gateway("vpn0").gates(),
              ElementsAre("eth0", "vpn0"));
}

TEST(Placement, InAContainer) {
  EXPECT_THAT(container().gates(), ElementsAre("eth0"));
  for (const char* kind : {"macvlan", "ipvlan", "vlan", "vxlan"}) {
    Network moved;
    moved.add({.name = "eth0", .kind = kind, .away = true}).way("eth0");
    EXPECT_THAT(moved.gates(), ElementsAre("eth0")) << kind << " on a NIC outside";
  }
  Network moved;
  moved.add({.name = "wg0", .kind = "wireguard"}).way("wg0");
  EXPECT_THAT(moved.gates(), ElementsAre("wg0")) << "made outside, which it does not tell";
  Network led;
  led.add({.name = "wg0", .kind = "wireguard", .leads_to = {kNode}}).way("wg0");
  EXPECT_THAT(led.gates(), ElementsAre("wg0")) << "the same, although a node is at its end";
  Network flat;
  flat.add({.name = "eth0", .kind = "veth", .away = true}).subnet("eth0").way("eth0");
  flat.add({.name = "eth1", .kind = "veth", .away = true}).subnet("eth1");
  EXPECT_THAT(flat.gates(), ElementsAre("eth0", "eth1")) << "a second network, without a gateway";
}

TEST(Placement, ContainersInAContainer) {
  EXPECT_THAT(container()
                  .add({.name = "docker0", .kind = "bridge"})
                  .add({.name = "veth1", .kind = "veth", .port_of = "docker0", .away = true})
                  .subnet("docker0")
                  .add({.name = "cali1", .kind = "veth", .away = true})
                  .host("cali1")
                  .gates(),
              ElementsAre("eth0"))
      << "routes say who lives there";
  Network bridged;
  bridged.add({.name = "br0", .kind = "bridge"})
      .add({.name = "eth0", .kind = "veth", .port_of = "br0", .away = true})
      .add({.name = "veth1", .kind = "veth", .port_of = "br0", .away = true})
      .subnet("br0");
  EXPECT_THAT(bridged.way("br0").gates(), ElementsAre("eth0", "veth1"));
  EXPECT_THAT(container()
                  .add({.name = "br1", .kind = "bridge"})
                  .add({.name = "eth1", .kind = "veth", .port_of = "br1", .away = true})
                  .add({.name = "veth1", .kind = "veth", .port_of = "br1", .away = true})
                  .gates(),
              ElementsAre("eth0", "eth1", "veth1"))
      << "one of them leads out, and nothing tells which";
}

TEST(Placement, PairsInsideTheNodeLeadNowhere) {
  EXPECT_THAT(
      machine()
          .add({.name = "br0", .kind = "bridge"})
          .add({.name = "br1", .kind = "bridge"})
          .pair({.name = "in", .kind = "veth", .port_of = "br0"}, {.name = "out", .kind = "veth", .port_of = "br1"})
          .way("br0")
          .gates(),
      ElementsAre("eth0"));
  EXPECT_THAT(machine()
                  .pair({.name = "host", .kind = "veth"}, {.name = "net", .kind = "veth"})
                  .gateway("host")
                  .way("host")
                  .gates(),
              ElementsAre("eth0"));
}

TEST(Placement, TheNicSeesTheNodesAroundATunnel) {
  for (const char* kind : {"vxlan", "geneve", "gre", "gretap", "ipip", "sit", "ip6tnl"}) {
    EXPECT_THAT(machine().add({.name = "t0", .kind = kind, .leads_to = {kNode}}).way("t0").gates(), ElementsAre("eth0"))
        << kind;
  }
  for (const char* kind : {"wireguard", "tun", "vxlan"}) {
    EXPECT_THAT(machine().add({.name = "t0", .kind = kind}).way("t0").gates(), ElementsAre("eth0"))
        << kind << ", which does not tell where it leads";
  }
  for (const char* kind : {"ipip", "gre", "sit"}) {
    EXPECT_THAT(machine().add({.name = "t0", .kind = kind}).gates(), ElementsAre("eth0"))
        << "every namespace has one where the kernel knows " << kind;
  }
}

TEST(Placement, ATunnelThatTheNicCannotAttribute) {
  EXPECT_THAT(machine().add({.name = "gre1", .kind = "gre", .leads_to = {kHub}}).gates(), ElementsAre("eth0"))
      << "the NIC parses the inner packet";
  EXPECT_THAT(machine().add({.name = "wg0", .kind = "wireguard", .leads_to = {kHub}}).way("wg0").gates(),
              ElementsAre("eth0", "wg0"))
      << "through a hub";
  Network inside;  // the cluster is known by its addresses in the tunnel alone
  inside.add({.name = "eth0"}).gateway("eth0").add({.name = "wg0", .kind = "wireguard"});
  EXPECT_THAT(inside.way("wg0").gates(), ElementsAre("eth0", "wg0"));
  Network bridged;
  bridged.add({.name = "eth0"})
      .add({.name = "br0", .kind = "bridge"})
      .add({.name = "span0", .kind = "erspan", .port_of = "br0"})
      .add({.name = "veth1", .kind = "veth", .port_of = "br0", .away = true});
  EXPECT_THAT(bridged.way("br0").gates(), ElementsAre("eth0", "span0"));
}

TEST(Placement, BackstopsWhereTheNicMayMissPackets) {
  const auto beside = [](const Device& tunnel) { return machine().add(tunnel).subnet(tunnel.name); };
  EXPECT_THAT(beside({.name = "tun0", .kind = "tun"}).backstops(), ElementsAre("tun0"));
  EXPECT_THAT(beside({.name = "tap0", .kind = "tun"}).way("tap0").backstops(), ElementsAre("tap0"));
  EXPECT_THAT(beside({.name = "tap0", .kind = "tun"}).backstops(), IsEmpty()) << "a virtual machine";
  EXPECT_THAT(beside({.name = "vx0", .kind = "vxlan"}).way("vx0").backstops(), IsEmpty());
  for (const char* end : {kNode, kHub}) {
    EXPECT_THAT(beside({.name = "wg0", .kind = "wireguard", .leads_to = {end}}).way("wg0").backstops(), IsEmpty())
        << end;
  }
}

TEST(Placement, WaysOutAreNoContainerPortsOfContainers) {
  const auto with_container_ports = [](Network network) {
    network.add({.name = "eth1", .kind = "veth", .away = true}).subnet("eth1");
    network.add({.name = "cali1", .kind = "veth", .away = true}).host("cali1");
    return network.add({.name = "new", .kind = "veth", .away = true});
  };
  EXPECT_THAT(with_container_ports(container()).ways_out(), ElementsAre("eth0", "eth1"));
  EXPECT_THAT(with_container_ports(machine()).ways_out(), ElementsAre("eth0"));
  EXPECT_THAT(with_container_ports(machine()).gateway("eth1").ways_out(), ElementsAre("eth0", "eth1"));
}

TEST(Placement, NothingWhereNothingLeavesTheNode) {
  EXPECT_THAT(Network()
                  .add({.name = "dummy0", .kind = "dummy"})
                  .add({.name = "ifb0", .kind = "ifb"})
                  .add({.name = "docker0", .kind = "bridge"})
                  .add({.name = "veth1", .kind = "veth", .port_of = "docker0", .away = true})
                  .subnet("docker0")
                  .gates(),
              IsEmpty())
      << "the NIC is in another namespace";
}

TEST(WayOut, ByAGateInATunnelOrPastThem) {
  Network network = machine();
  network.add({.name = "eth0.5", .kind = "vlan", .on = "eth0"})
      .add({.name = "wg0", .kind = "wireguard"})
      .add({.name = "veth1", .kind = "veth", .away = true})
      .add({.name = "docker0", .kind = "bridge"})
      .add({.name = "veth2", .kind = "veth", .port_of = "docker0", .away = true});
  EXPECT_EQ(network.way_out_by("eth0"), WayOut::kGated);
  EXPECT_EQ(network.way_out_by("eth0.5"), WayOut::kGated);
  EXPECT_EQ(network.way_out_by("wg0"), WayOut::kTunnel);
  EXPECT_EQ(network.way_out_by("veth1"), WayOut::kUngated);
  EXPECT_EQ(network.way_out_by("docker0"), WayOut::kUngated);
  EXPECT_EQ(network.way("docker0").way_out_by("docker0"), WayOut::kGated);
}

}  // namespace
}  // namespace zq
