// Unknown senders behind an uplink: the gate records their address and the device they came by.
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr const char* kContainer = "10.90.0.2";
constexpr const char* kUndeclared = "10.66.0.9";  // on b, but not in the address map

// A container behind the node `a`, which routes for it.
struct Container {
  TwoNodes nodes;
  TestNetns netns;
  Gate gate;

  Container() : gate(nodes.attach()) {
    connect_veth(nodes.a, "port0", netns, "eth0");
    add_address(nodes.a, "port0", "10.90.0.1/24");
    add_address(netns, "eth0", std::string(kContainer) + "/24");
    add_address(nodes.b, "up0", std::string(kUndeclared) + "/24");
    netns.ip("route add default via 10.90.0.1");
    nodes.b.ip("route add 10.90.0.0/24 via 10.66.0.1");
    shell(fmt::format("ip netns exec {} sysctl -qw net.ipv4.ip_forward=1", nodes.a.name()));
  }
  void send_to(const char* address) const {
    const UdpSocket from(netns, kContainer, 7000), to(nodes.b, address, 7001);
    ASSERT_EQ(from.send(address, 7001), 0);
    ASSERT_TRUE(to.receive());
  }
  [[nodiscard]] std::vector<Sighting> seen() const {
    auto seen = value_of(gate.sightings());
    // Link-local packets are the kernel's own search for neighbours.
    std::erase_if(seen, [](const Sighting& sighting) { return sighting.address.is_link_local(); });
    return seen;
  }
};

TEST(Sighting, RecordsSourcesOutsideTheNodesGroup) {
  Container container;
  {
    const UdpSocket a(container.nodes.a, TwoNodes::kA4, 7000), b(container.nodes.b, TwoNodes::kB4, 7001);
    ASSERT_EQ(a.send(TwoNodes::kB4, 7001), 0);
    ASSERT_TRUE(b.receive());
    ASSERT_EQ(a.send(kUndeclared, 7001), 0);
  }
  EXPECT_THAT(container.seen(), testing::IsEmpty()) << "the node itself";
  for (const char* to : {kUndeclared, TwoNodes::kB4}) {
    const MonoTime before = mono_now();
    container.send_to(to);
    const auto seen = container.seen();
    ASSERT_EQ(seen.size(), 1U) << to;
    EXPECT_EQ(seen[0].address.to_string(), kContainer);
    EXPECT_EQ(seen[0].from, container.nodes.a.device_index("port0"));
    EXPECT_GE(seen[0].at, before);
    EXPECT_LE(seen[0].at, mono_now());
  }
  check(container.gate.change_address_map({.put = {{prefix(kContainer), 0}}, .gone = {}}));
  const MonoTime last = container.seen().at(0).at;
  container.send_to(kUndeclared);
  container.send_to(TwoNodes::kB4);
  EXPECT_EQ(container.seen().at(0).at, last) << "it counts as the node now";
}

}  // namespace
}  // namespace zq::test
