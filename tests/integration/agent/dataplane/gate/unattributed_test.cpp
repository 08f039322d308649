// Tests that the gate counts packets of no group during a fault, and lists the undeclared addresses.
#include "tests/support/frames.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr const char* kUndeclaredPeer = "10.66.0.9";  // on b, but not in the address map
constexpr const char* kOtherUndeclaredPeer = "10.66.0.8";
constexpr const char* kNamed = "10.66.0.7";  // an exemption names it

struct UndeclaredPeers {
  TwoNodes nodes;
  Gate gate = nodes.attach(config(nodes));

  UndeclaredPeers() {
    for (const char* address : {kUndeclaredPeer, kOtherUndeclaredPeer, kNamed}) {
      add_address(nodes.b, "up0", std::string(address) + "/24");
    }
    check(value_of(gate.renew_lease(60s)) ? Status() : fail(ErrorCode::kInternal, "no lease"));
  }
  [[nodiscard]] static GateConfig config(const TwoNodes& nodes) {
    GateConfig config = nodes.config();
    GateExemption named;
    named.any_address = false;
    named.prefix = prefix(kNamed);
    named.port = 22;
    config.exempt = {named};
    return config;
  }
  [[nodiscard]] UnattributedPackets counted() const { return value_of(gate.unattributed()).front(); }
  // Exchanges so many packets in each direction.
  void talk_to(const char* address, int packets) const {
    const UdpSocket a(nodes.a, TwoNodes::kA4, 7000), b(nodes.b, address, 7001);
    for (int i = 0; i < packets; ++i) {
      ASSERT_EQ(a.send(address, 7001), 0);
      ASSERT_TRUE(b.receive());
      ASSERT_EQ(b.send(TwoNodes::kA4, 7000), 0);
      ASSERT_TRUE(a.receive());
    }
  }
};

TEST(Unattributed, UndeclaredPeersAreNamedByTheirPacketsWhileAFaultIsInForce) {
  UndeclaredPeers it;
  it.talk_to(kUndeclaredPeer, 3);
  EXPECT_EQ(it.counted().undeclared_packets, 0U) << "nothing is in force";
  check(it.gate.load(cut(1)));
  it.talk_to(kOtherUndeclaredPeer, 2);
  it.talk_to(kUndeclaredPeer, 20);
  it.talk_to(kNamed, 5);
  EXPECT_EQ(it.counted().undeclared_packets, 44U);
  ASSERT_EQ(it.counted().undeclared_peers.size(), 2U);
  EXPECT_EQ(it.counted().undeclared_peers[0].address.to_string(), kUndeclaredPeer);
  EXPECT_EQ(it.counted().undeclared_peers[0].packets, 40U);
  EXPECT_EQ(it.counted().undeclared_peers[1].packets, 4U);
  check(it.gate.load({}));
  it.talk_to(kOtherUndeclaredPeer, 2);
  EXPECT_EQ(it.counted().undeclared_packets, 44U) << "healed";
}

TEST(Unattributed, NeighbourDiscoveryIsNotUndeclaredTraffic) {
  UndeclaredPeers it;
  add_address(it.nodes.b, "up0", "fd66::9/64");
  check(it.gate.load(cut(1)));
  shell(fmt::format("ip netns exec {} ping -q -c2 -i0.1 -I fd66::9 {} >/dev/null", it.nodes.b.name(), TwoNodes::kA6));
  ASSERT_EQ(it.counted().undeclared_peers.size(), 1U);
  EXPECT_EQ(it.counted().undeclared_peers[0].address.to_string(), "fd66::9");
  EXPECT_EQ(it.counted().undeclared_peers[0].packets, 4U) << "two pings and their echoes";
}

// Traffic with an address may use one NIC for each direction: each packet counts where it passed.
TEST(Unattributed, EachUplinkHasItsOwnCounts) {
  const TwoNodes nodes;
  connect_veth(nodes.a, "up1", nodes.b, "up1");
  add_address(nodes.a, "up1", "10.67.0.1/24");
  add_address(nodes.b, "up1", "10.67.0.9/24");
  add_address(nodes.b, "up0", std::string(kUndeclaredPeer) + "/24");
  GateConfig config = nodes.config();
  config.uplinks.push_back({"up1", nodes.a.device_index("up1")});
  config.address_map.push_back({prefix("10.67.0.1"), 0});
  Gate gate = nodes.attach(config);
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut(1)));
  const auto send = [&](const char* from, const char* to, int packets) {
    const UdpSocket source(nodes.a, from, 7000), sink(nodes.b, to, 7001);
    for (int i = 0; i < packets; ++i) {
      ASSERT_EQ(source.send(to, 7001), 0);
      ASSERT_TRUE(sink.receive());
    }
  };
  send(TwoNodes::kA4, kUndeclaredPeer, 3);
  send("10.67.0.1", "10.67.0.9", 5);
  nodes.a.ip(std::string("route add ") + kUndeclaredPeer + " dev up1 src 10.67.0.1");
  send("10.67.0.1", kUndeclaredPeer, 4);
  for (const int type : {ETH_P_MPLS_UC, ETH_P_MPLS_UC}) {
    send_frame(nodes.b, frame(static_cast<std::size_t>(type), ""), "up1");
  }
  const auto counted = [&] { return value_of(gate.unattributed()); };
  EXPECT_TRUE(wait_until([&] { return counted()[1].unreadable_packets >= 2; }));
  ASSERT_EQ(counted().size(), 2U);
  const auto of = [&](std::size_t uplink) {
    const UnattributedPackets traffic = counted()[uplink];
    std::string text = fmt::format("{}: {} unreadable", traffic.device, traffic.unreadable_packets);
    for (const auto& [address, packets, sent, received, only_sent_to_nodes] : traffic.undeclared_peers) {
      if (address.is_v4()) text += fmt::format(", {} {}", address.to_string(), packets);
    }
    return text;
  };
  EXPECT_EQ(of(0), "up0: 0 unreadable, 10.66.0.9 3");
  EXPECT_EQ(of(1), "up1: 2 unreadable, 10.67.0.9 5, 10.66.0.9 4");
}

TEST(Unattributed, WhatIsSentToManyAndWhatCannotBeReadIsCounted) {
  UndeclaredPeers it;
  it.nodes.a.ip("route add 224.0.0.0/4 dev up0");
  check(it.gate.load(cut(1)));
  const UdpSocket a(it.nodes.a, TwoNodes::kA4, 7000);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(a.send("239.1.1.1", 5405), 0);
  EXPECT_EQ(it.counted().group_packets, 5U);
  EXPECT_EQ(it.counted().undeclared_packets, 0U);
  for (const int type : {ETH_P_LLDP, ETH_P_MPLS_UC, ETH_P_MPLS_UC}) {
    send_frame(it.nodes.b, frame(static_cast<std::size_t>(type), ""));
  }
  EXPECT_TRUE(wait_until([&] { return it.counted().unreadable_packets >= 2; }));
  EXPECT_EQ(it.counted().unreadable_packets, 2U) << "link control frames do not count";
  EXPECT_EQ(it.counted().unreadable_protocol, std::uint64_t{ETH_P_MPLS_UC});
}

}  // namespace
}  // namespace zq::test
