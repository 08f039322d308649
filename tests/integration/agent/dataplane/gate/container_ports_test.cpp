// Finds the bridge ports that need a gate because a node lives behind them.
#include "agent/dataplane/gate/container_ports.h"

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr const char* kContainerNode = "10.66.0.3";

// Node a has its address on a bridge, which joins its NIC and a container.
struct Machine {
  TwoNodes nodes;
  TestNetns container, other;

  // `port` leads out of the machine: the NIC, or a device on it. (vm/places has those on bonds.)
  explicit Machine(const std::string& port = "up0") {
    const TestNetns& a = nodes.a;
    a.ip("addr flush dev up0");
    if (port != "up0") a.ip("link add link up0 name " + port + " type macvlan mode passthru");
    a.ip("link set " + port + " up");
    a.ip("link add br0 type bridge");
    a.ip("link set br0 up");
    a.ip("link set " + port + " master br0");
    add_address(a, "br0", std::string(TwoNodes::kA4) + "/24");
    connect_veth(a, "port0", container, "eth0");
    connect_veth(a, "port1", other, "eth0");
    a.ip("link set port0 master br0");
    a.ip("link set port1 master br0");
    add_address(container, "eth0", std::string(kContainerNode) + "/24");
  }

  [[nodiscard]] std::vector<std::string> container_ports() const {
    const std::vector<Uplink> uplinks{{"up0", nodes.a.device_index("up0")}};
    const std::vector<IpAddress> peers{value_of(IpAddress::parse(TwoNodes::kB4)),
                                       value_of(IpAddress::parse(kContainerNode)),
                                       value_of(IpAddress::parse("192.0.2.1"))};
    std::vector<std::string> names;
    for (const Uplink& container_port : nodes.a.run([&] { return value_of(find_container_ports(uplinks, peers)); })) {
      EXPECT_TRUE(container_port.is_container_port);
      EXPECT_EQ(container_port.index, nodes.a.device_index(container_port.device));
      names.push_back(container_port.device);
    }
    return names;
  }
};

class ContainerPorts : public testing::TestWithParam<const char*> {};

TEST_P(ContainerPorts, AreThoseOfNodesOnABridgeWithAWayOut) {
  EXPECT_THAT(Machine(GetParam()).container_ports(), testing::ElementsAre("port0"));
}

INSTANTIATE_TEST_SUITE_P(Over, ContainerPorts, testing::Values("up0", "mac0"),
                         [](const auto& test) { return std::string(test.param); });

TEST(ContainerPort, IsFoundAlsoWhenTheBridgeHasForgottenItsContainer) {
  const Machine machine;
  const UdpSocket node(machine.nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket quiet(machine.container, kContainerNode,
                        9);  // hears every question, and answers none
  ASSERT_EQ(node.send(kContainerNode, 9), 0);
  ASSERT_TRUE(quiet.receive());
  machine.nodes.a.ip("link set port0 type bridge_slave fdb_flush");
  EXPECT_THAT(machine.container_ports(), testing::ElementsAre("port0"));
}

}  // namespace
}  // namespace zq::test
