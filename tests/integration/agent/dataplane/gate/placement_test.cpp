// The gate goes where packets leave the node, and counts each once. Devices that only some kernels
// have: tests/vm/places.
#include "tests/support/placed_gate.h"

namespace zq::test {
namespace {

using testing::ElementsAre;

constexpr Passed kOnceEach{5, 5};

// Gives an address to a container, which has a device and a namespace of its own.
void give_address(const TestNetns& container, const std::string& device, const std::string& address) {
  container.ip("link set " + device + " up");
  add_address(container, device, address);
}

TEST(PlacedGate, ContainersOnABridgeWithTheUplink) {
  const TwoNodes nodes;
  const TestNetns container;
  nodes.a.ip("addr flush dev up0");
  nodes.a.ip("link add br0 type bridge");
  nodes.a.ip("link set up0 master br0");
  connect_veth(nodes.a, "port0", container, "eth0");
  nodes.a.ip("link set port0 master br0");
  nodes.a.ip("link set br0 up");
  add_address(nodes.a, "br0", "10.66.0.1/24");
  give_address(container, "eth0", "10.66.0.11/24");
  const PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.66.0.11"}, {TwoNodes::kB4});
  EXPECT_EQ(gate.exchange(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4), kOnceEach);
  EXPECT_EQ(gate.exchange(container, "10.66.0.11", nodes.b, TwoNodes::kB4), kOnceEach);
  EXPECT_EQ(gate.exchange(container, "10.66.0.11", nodes.a, TwoNodes::kA4), Passed()) << "never left the node";
}

TEST(PlacedGate, AContainerWithAMacvlan) {
  const TwoNodes nodes;
  const TestNetns container;
  nodes.a.ip("link add mac0 link up0 type macvlan mode bridge");
  nodes.a.ip("link set mac0 netns " + container.name());
  give_address(container, "mac0", "10.66.0.11/24");
  const PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.66.0.11"}, {TwoNodes::kB4});
  EXPECT_THAT(gate.devices(), ElementsAre("up0"));
  EXPECT_EQ(gate.exchange(container, "10.66.0.11", nodes.b, TwoNodes::kB4), kOnceEach);

  const PlacedGate inside(container, {"10.66.0.11"}, {TwoNodes::kB4});
  EXPECT_THAT(inside.devices(), ElementsAre("mac0")) << "the container has an agent of its own";
  EXPECT_EQ(inside.exchange(container, "10.66.0.11", nodes.b, TwoNodes::kB4), kOnceEach);
}

TEST(PlacedGate, ATunnelBetweenNodesThatAreKnownByBothAddresses) {
  const TwoNodes nodes;
  for (const auto& [node, own, other] : {std::tuple(&nodes.a, "1", "2"), std::tuple(&nodes.b, "2", "1")}) {
    // Static neighbours need no discovery packets, which the NIC would count too.
    shell(fmt::format("ip netns exec {} sysctl -qw net.ipv6.conf.default.disable_ipv6=1", node->name()));
    node->ip(
        fmt::format("link add vx0 address 02:00:00:00:00:0{} type vxlan id 42 dev up0 remote "
                    "10.66.0.{} dstport 4789",
                    own, other));
    node->ip("link set vx0 up");
    add_address(*node, "vx0", fmt::format("10.67.0.{}/24", own));
    node->ip(fmt::format("neigh add 10.67.0.{} lladdr 02:00:00:00:00:0{} dev vx0", other, other));
  }
  const PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.67.0.1"}, {TwoNodes::kB4, "10.67.0.2"});
  EXPECT_THAT(gate.devices(), ElementsAre("up0"));
  EXPECT_EQ(gate.exchange(nodes.a, "10.67.0.1", nodes.b, "10.67.0.2"), kOnceEach);
  EXPECT_EQ(gate.exchange(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4), kOnceEach);
}

TEST(PlacedGate, ATunnelWhoseOuterAddressesAreUnknown) {
  const TwoNodes nodes;
  for (const auto& [node, own, other] : {std::tuple(&nodes.a, "1", "2"), std::tuple(&nodes.b, "2", "1")}) {
    node->ip(fmt::format("link add vx0 type vxlan id 42 dev up0 remote 10.66.0.{} dstport 4789", other));
    node->ip("link set vx0 up");
    add_address(*node, "vx0", fmt::format("10.67.0.{}/24", own));
  }
  const PlacedGate gate(nodes.a, {"10.67.0.1"}, {"10.67.0.2"});
  EXPECT_EQ(gate.exchange(nodes.a, "10.67.0.1", nodes.b, "10.67.0.2"), kOnceEach);
}

// Two NICs, each with a network of its own.
struct TwoNics : TwoNodes {
  TwoNics() {
    connect_veth(a, "up1", b, "up1");
    for (const TestNetns* node : {&a, &b}) {  // answers may come by the other NIC
      shell(fmt::format("ip netns exec {} sysctl -qw net.ipv4.conf.all.rp_filter=2", node->name()));
    }
    add_address(a, "up1", "10.67.0.1/24");
    add_address(b, "up1", "10.67.0.2/24");
  }
};

TEST(PlacedGate, ASecondNicThatTheSourceAddressChooses) {
  const TwoNics nodes;
  nodes.a.ip("rule add from 10.67.0.1 table 100");
  nodes.a.ip("route add 10.66.0.2 via 10.67.0.2 dev up1 table 100");
  // The route to the only address that is known does not lead over the second NIC.
  const PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.67.0.1"}, {TwoNodes::kB4});
  EXPECT_EQ(gate.exchange(nodes.a, TwoNodes::kA4, nodes.b, TwoNodes::kB4), kOnceEach);
  EXPECT_EQ(gate.exchange(nodes.a, "10.67.0.1", nodes.b, TwoNodes::kB4), kOnceEach);
}

TEST(PlacedGate, PathProbesAreCountedByDevice) {
  const TwoNics nodes;
  PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.67.0.1"}, {TwoNodes::kB4, "10.67.0.2"});
  const auto exchange = [&](const char* near, const char* far) { (void)gate.exchange(nodes.a, near, nodes.b, far); };
  exchange(TwoNodes::kA4, TwoNodes::kB4);
  EXPECT_THAT(value_of((*gate).probe_counts()), testing::IsEmpty());
  (*gate).count_probes(PlacedGate::kPort);
  exchange(TwoNodes::kA4, TwoNodes::kB4);
  exchange("10.67.0.1", "10.67.0.2");
  (*gate).count_probes(0);
  exchange(TwoNodes::kA4, TwoNodes::kB4);
  const auto counted = [&](const char* device, Direction direction, const char* peer) {
    return testing::AllOf(testing::Field(&ProbeCount::device, nodes.a.device_index(device)),
                          testing::Field(&ProbeCount::direction, direction),
                          testing::Field(&ProbeCount::peer, prefix(peer).address()),
                          testing::Field(&ProbeCount::seen, 5U));
  };
  EXPECT_THAT(
      value_of((*gate).probe_counts()),
      testing::UnorderedElementsAre(counted("up0", kEgress, TwoNodes::kB4), counted("up0", kIngress, TwoNodes::kB4),
                                    counted("up1", kEgress, "10.67.0.2"), counted("up1", kIngress, "10.67.0.2")));
}

TEST(PlacedGate, ARouteThatMovesDuringACutLeadsToTheSameCut) {
  const TwoNics nodes;
  PlacedGate gate(nodes.a, {TwoNodes::kA4, "10.67.0.1"}, {TwoNodes::kB4});
  check((*gate).load(cut(1)));
  ASSERT_TRUE(value_of((*gate).renew_lease(60s)));
  const UdpSocket sender(nodes.a, TwoNodes::kA4, 7001);
  const UdpSocket receiver(nodes.b, TwoNodes::kB4, 7001);
  EXPECT_EQ(sender.send(TwoNodes::kB4, 7001), 0);
  nodes.a.ip("route add 10.66.0.2 via 10.67.0.2 dev up1");
  EXPECT_EQ(sender.send(TwoNodes::kB4, 7001), 0);
  EXPECT_FALSE(receiver.receive(300ms));
  EXPECT_EQ(counter(*gate, kEgress, 1).dropped_packets, 2);
}

}  // namespace
}  // namespace zq::test
