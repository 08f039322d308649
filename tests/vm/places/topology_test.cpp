// Topologies that the matrix leaves out, since only some kernels have their devices.
#include <fstream>

#include "agent/dataplane/gate/container_ports.h"
#include "tests/support/placed_gate.h"

namespace zq::test {
namespace {

using testing::ElementsAre;

constexpr Passed kOnceEach{5, 5};

std::string read_line(const TestNetns& netns, const std::string& path) {
  const TempDir directory;
  const std::string copy = directory.path() + "/line";
  shell(fmt::format("ip netns exec {} cat {} >{}", netns.name(), path, copy));
  std::string line;
  std::getline(std::ifstream(copy), line);
  return line;
}

TEST(Places, AVlanOnABond) {
  const TwoNodes nodes;
  connect_veth(nodes.a, "up1", nodes.b, "up1");
  nodes.a.ip("link add bond0 type bond mode active-backup miimon 50");
  nodes.b.ip("link add bond0 type bridge");
  for (const TestNetns* node : {&nodes.a, &nodes.b}) {
    node->ip("addr flush dev up0");
    for (const char* device : {"up0", "up1"}) {
      node->ip(fmt::format("link set {} down", device));
      node->ip(fmt::format("link set {} master bond0", device));
      node->ip(fmt::format("link set {} up", device));
    }
    node->ip("link add link bond0 name tagged type vlan id 5");
    node->ip("link set bond0 up");
    node->ip("link set tagged up");
  }
  add_address(nodes.a, "tagged", "10.66.0.1/24");
  add_address(nodes.b, "tagged", "10.66.0.2/24");
  const auto active = [&] { return read_line(nodes.a, "/sys/class/net/bond0/bonding/active_slave"); };
  ASSERT_TRUE(wait_until([&] { return !active().empty(); }));
  const PlacedGate gate(nodes.a, {TwoNodes::kA4}, {TwoNodes::kB4});
  EXPECT_THAT(gate.devices(), ElementsAre("up0", "up1"));
  EXPECT_EQ(gate.exchange(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4), kOnceEach);
  nodes.a.ip("link set up0 down");
  ASSERT_TRUE(wait_until([&] { return active() == "up1"; }));
  EXPECT_EQ(gate.exchange(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4), kOnceEach) << "by the other NIC";
}

TEST(Places, ANodeThatIsAContainerOnABridgeOverAVlanOnABond) {
  const TwoNodes nodes;
  const TestNetns container;
  connect_veth(nodes.a, "port0", container, "eth0");
  nodes.a.ip("link add bond0 type bond mode active-backup miimon 50");
  nodes.a.ip("link set up0 down");
  nodes.a.ip("link set up0 master bond0");
  nodes.a.ip("link add link bond0 name tagged type vlan id 5");
  nodes.a.ip("link add br0 type bridge");
  for (const char* port : {"tagged", "port0"}) {
    nodes.a.ip(fmt::format("link set {} master br0", port));
  }
  for (const char* device : {"up0", "bond0", "tagged", "br0"}) {
    nodes.a.ip(fmt::format("link set {} up", device));
  }
  add_address(nodes.a, "br0", "10.67.0.1/24");
  add_address(container, "eth0", "10.67.0.3/24");
  const auto container_ports = nodes.a.run([&] {
    return value_of(
        find_container_ports({{"up0", ::if_nametoindex("up0")}}, {value_of(IpAddress::parse("10.67.0.3"))}));
  });
  ASSERT_EQ(container_ports.size(), 1U);
  EXPECT_EQ(container_ports.front().device, "port0");
}

TEST(Places, AContainerWithAnIpvlan) {
  for (const char* mode : {"l2", "l3"}) {
    const TwoNodes nodes;
    const TestNetns container;
    nodes.a.ip(fmt::format("link add ipv0 link up0 type ipvlan mode {}", mode));
    nodes.a.ip("link set ipv0 netns " + container.name());
    container.ip("link set ipv0 up");
    add_address(container, "ipv0", "10.66.0.11/24");
    // An ipvlan container in mode l3 answers no ARP.
    nodes.b.ip("neigh replace 10.66.0.11 dev up0 lladdr " + read_line(nodes.a, "/sys/class/net/up0/address"));
    const PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.66.0.11"}, {TwoNodes::kB4});
    EXPECT_EQ(gate.exchange(container, "10.66.0.11", nodes.b, TwoNodes::kB4), kOnceEach) << mode;
    const PlacedGate inside(container, {"10.66.0.11"}, {TwoNodes::kB4});
    EXPECT_THAT(inside.devices(), ElementsAre("ipv0"));
    EXPECT_EQ(inside.exchange(container, "10.66.0.11", nodes.b, TwoNodes::kB4), kOnceEach) << mode;
  }
}

TEST(Places, NodesThatAreReachedInAVrfAlone) {
  const TwoNodes nodes;
  connect_veth(nodes.a, "up1", nodes.b, "up1");
  nodes.a.ip("link add blue type vrf table 100");
  nodes.a.ip("link set blue up");
  nodes.a.ip("link set up1 master blue");
  add_address(nodes.a, "up1", "10.67.0.1/24");
  add_address(nodes.b, "up1", "10.67.0.2/24");
  const PlacedGate gate(nodes.a, {"10.67.0.1"}, {"10.67.0.2"});
  const Passed passed = gate.during(
      [&] { shell(fmt::format("ip netns exec {} ping -q -c5 -i0.1 -I blue 10.67.0.2 >/dev/null", nodes.a.name())); });
  EXPECT_EQ(passed, kOnceEach);
}

}  // namespace
}  // namespace zq::test
