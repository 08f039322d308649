// The gate and the addresses that no node has: subnets, `outside`, and what a node forwards.
#include <gmock/gmock.h>

#include <fstream>

#include "tests/support/frames.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

// Namespace b also plays a host in a declared subnet and a customer.
class ExternalGate : public ::testing::Test {
 protected:
  static constexpr std::uint32_t kSubnet = 2, kOutside = 3, kForwarded = 4;
  static constexpr const char* kInSubnet = "10.66.0.130";
  static constexpr const char* kCustomer = "10.66.0.9";
  static constexpr const char* kCustomer6 = "fd66::9";

  ExternalGate() {
    for (const char* address : {"10.66.0.130/24", "10.66.0.9/24", "fd66::9/64"}) {
      add_address(nodes_.b, "up0", address);
    }
    config_.groups = 5;
    config_.external = {.first = kSubnet, .outside = kOutside, .forwarded = kForwarded};
    config_.address_map.push_back({prefix("10.66.0.128/25"), kSubnet});
  }
  void drop(std::initializer_list<std::uint32_t> groups) {
    if (!gate_) gate_.emplace(nodes_.attach(config_));
    ASSERT_TRUE(value_of(gate_->renew_lease(60s)));
    FaultSchedule schedule;
    for (const std::uint32_t group : groups) {
      for (const ScheduleEntry& entry : cut(group).entries) schedule.entries.push_back(entry);
    }
    check(gate_->load(schedule));
  }
  [[nodiscard]] std::uint64_t dropped() const {
    std::uint64_t packets = 0;
    for (const auto& window : value_of(gate_->evidence())) packets += window.dropped_packets;
    return packets;
  }
  // Sends a datagram, and waits until it has arrived or the gate has dropped it.
  [[nodiscard]] bool arrives(const TestNetns& from, const char* source, const TestNetns& to, const char* destination,
                             const std::string& payload = "x") const {
    const UdpSocket sender(from, source, 7000), receiver(to, destination, 7001);
    const std::uint64_t before = dropped();
    EXPECT_EQ(sender.send(destination, 7001, payload), 0);
    std::size_t arrived = 0;
    EXPECT_TRUE(wait_until([&] { return (arrived += receiver.drain()) > 0 || dropped() > before; }));
    return arrived > 0;
  }
  // Returns in how many of the two directions node a and the address reach each other.
  [[nodiscard]] int directions(const char* address, const char* own = TwoNodes::kA4) const {
    return (arrives(nodes_.a, own, nodes_.b, address) ? 1 : 0) + (arrives(nodes_.b, address, nodes_.a, own) ? 1 : 0);
  }
  [[nodiscard]] UnattributedPackets counted() const { return value_of(gate_->unattributed()).front(); }

  TwoNodes nodes_;
  GateConfig config_ = nodes_.config();
  std::optional<Gate> gate_;
};

TEST_F(ExternalGate, ASubnetAndTheOutsideAreSeparateGroups) {
  drop({kOutside});
  EXPECT_EQ(directions(kCustomer), 0);
  EXPECT_EQ(directions(kCustomer6, TwoNodes::kA6), 0);
  EXPECT_EQ(directions(kInSubnet), 2);
  EXPECT_EQ(directions(TwoNodes::kB4), 2);
  EXPECT_EQ(directions(TwoNodes::kB6, TwoNodes::kA6), 2);
  EXPECT_EQ(counted().undeclared_packets, 0U) << "none passed";
  drop({kSubnet});
  EXPECT_EQ(directions(kInSubnet), 0);
  EXPECT_EQ(directions(kCustomer), 2);
  EXPECT_EQ(counted().undeclared_packets, 2U);
}

TEST_F(ExternalGate, OnLoopbackItDropsOnlyTheRepliesOfNameServers) {
  drop({kOutside});
  nodes_.a.run([&] { check(gate_->add_backstop(loopback_backstop())); });
  const auto arrives_from = [&](const char* address, std::uint16_t port) {
    const UdpSocket server(nodes_.a, address, port), client(nodes_.a, address, 7001);
    const std::uint64_t before = dropped();
    EXPECT_EQ(server.send(address, 7001), 0);
    std::size_t arrived = 0;
    EXPECT_TRUE(wait_until([&] { return (arrived += client.drain()) > 0 || dropped() > before; }));
    return arrived > 0;
  };
  EXPECT_TRUE(arrives_from("127.0.0.11", kDnsPort)) << "an isolated node still reaches itself";
  FaultSchedule schedule = cut(kOutside);
  for (ScheduleEntry& entry : schedule.entries) entry.segments.front().scope.source_ports = {{kDnsPort, 7000}};
  check(gate_->load(schedule));
  for (const char* const address : {"127.0.0.11", "::1", TwoNodes::kA4}) {
    EXPECT_FALSE(arrives_from(address, kDnsPort)) << address;
    EXPECT_TRUE(arrives_from(address, 7000)) << address;
  }
}

TEST_F(ExternalGate, ExemptionsHoldForTheOutside) {
  config_.exempt.emplace_back().port = 7001;
  drop({kOutside});
  EXPECT_EQ(directions(kCustomer), 2);
}

TEST_F(ExternalGate, OnlyANodeWithoutPowerLosesItsMulticast) {
  nodes_.a.ip("route add 224.0.0.0/4 dev up0");
  const UdpSocket sender(nodes_.a, TwoNodes::kA4, 7000);
  drop({kSubnet, kOutside});
  ASSERT_EQ(sender.send("239.1.1.1", 5405), 0);
  EXPECT_EQ(dropped(), 0U);
  drop({kForwarded});
  ASSERT_EQ(sender.send("239.1.1.1", 5405), 0);
  EXPECT_EQ(dropped(), 1U);
}

TEST_F(ExternalGate, OnlyANodeWithoutPowerStopsForwardingBetweenOtherNodes) {
  const TestNetns behind;
  connect_veth(nodes_.a, "up1", behind, "up0");
  add_address(nodes_.a, "up1", "10.67.0.1/24");
  add_address(behind, "up0", "10.67.0.2/24");
  behind.ip("route add default via 10.67.0.1");
  nodes_.b.ip("route add 10.67.0.0/24 via 10.66.0.1");
  shell("ip netns exec " + nodes_.a.name() + " sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'");
  config_.address_map.push_back({prefix("10.67.0.2"), 1});
  drop({1, kSubnet, kOutside});
  EXPECT_TRUE(arrives(nodes_.b, TwoNodes::kB4, behind, "10.67.0.2"));
  EXPECT_TRUE(arrives(behind, "10.67.0.2", nodes_.b, kCustomer));
  drop({kForwarded});
  EXPECT_FALSE(arrives(nodes_.b, TwoNodes::kB4, behind, "10.67.0.2"));
  EXPECT_FALSE(arrives(behind, "10.67.0.2", nodes_.b, kCustomer));
}

TEST_F(ExternalGate, ARelayedPayloadKeepsItsFingerprint) {
  drop({1});
  const std::string payload(40, 'p');
  const auto talk_of = [&](const char* address) {
    for (const auto& undeclared_peer : counted().undeclared_peers) {
      if (undeclared_peer.address.to_string() == address) return undeclared_peer;
    }
    throw std::runtime_error(address);
  };
  ASSERT_TRUE(arrives(nodes_.a, TwoNodes::kA4, nodes_.b, kCustomer, payload));
  ASSERT_TRUE(arrives(nodes_.b, kCustomer6, nodes_.a, TwoNodes::kA6, payload));
  ASSERT_EQ(talk_of(kCustomer).sent.size(), 1U);
  EXPECT_EQ(talk_of(kCustomer6).received, talk_of(kCustomer).sent);
  ASSERT_TRUE(arrives(nodes_.b, kCustomer, nodes_.a, TwoNodes::kA4, "HTTP/1.1 200 " + payload));
  EXPECT_THAT(talk_of(kCustomer).received, testing::IsEmpty());
  ASSERT_TRUE(arrives(nodes_.b, kCustomer, nodes_.a, TwoNodes::kA4, std::string(40, 'q')));
  ASSERT_EQ(talk_of(kCustomer).received.size(), 1U);
  EXPECT_NE(talk_of(kCustomer).received, talk_of(kCustomer).sent);
}

TEST_F(ExternalGate, EqualShortDatagramsOfTwoSendersHaveDifferentFingerprints) {
  drop({1});
  // Each has a random IP identification. With several, one collision does not make the samples equal.
  for (int i = 0; i < 4; ++i) ASSERT_EQ(directions(kCustomer), 2);
  const auto customer = counted().undeclared_peers.at(0);
  EXPECT_FALSE(customer.sent.empty());
  EXPECT_NE(customer.sent, customer.received);
}

TEST_F(ExternalGate, TheFingerprintOfAShortDatagramCoversItsLastByte) {
  for (const TestNetns* node : {&nodes_.a, &nodes_.b})
    node->run([] { std::ofstream("/proc/sys/net/ipv6/auto_flowlabels") << 0; });
  for (const std::size_t length : {1U, 8U, 9U, 31U}) {
    for (const char last : {'p', 'q'}) {
      gate_.reset();
      drop({1});
      ASSERT_TRUE(arrives(nodes_.a, TwoNodes::kA6, nodes_.b, kCustomer6, std::string(length, 'p')));
      ASSERT_TRUE(arrives(nodes_.b, kCustomer6, nodes_.a, TwoNodes::kA6, std::string(length - 1, 'p') + last));
      const auto customer = counted().undeclared_peers.at(0);
      EXPECT_EQ(customer.sent == customer.received, last == 'p') << length;
    }
  }
}

TEST_F(ExternalGate, KnowsAnAddressThatOnlySentToNodes) {
  drop({1});
  const auto only_sent_to_nodes = [&] { return counted().undeclared_peers.at(0).only_sent_to_nodes; };
  ASSERT_TRUE(arrives(nodes_.b, kCustomer, nodes_.a, TwoNodes::kA4));
  EXPECT_TRUE(only_sent_to_nodes());
  ASSERT_TRUE(arrives(nodes_.a, TwoNodes::kA4, nodes_.b, kCustomer));
  EXPECT_FALSE(only_sent_to_nodes());
  // The sender's gate applies the fault to such a packet.
  add_address(nodes_.a, "lo", "10.69.0.2/32");
  EXPECT_FALSE(arrives(nodes_.a, "10.69.0.2", nodes_.b, TwoNodes::kB4));
}

TEST_F(ExternalGate, OnlyRoutableMulticastCanLeaveTheLink) {
  nodes_.a.ip("route add 224.0.0.0/4 dev up0");
  drop({1});
  const UdpSocket sender(nodes_.a, TwoNodes::kA4, 7000);
  ASSERT_EQ(sender.send("239.1.1.1", 5405), 0);  // with the default TTL of 1
  const int ttl = 255;
  ASSERT_EQ(::setsockopt(sender.fd(), IPPROTO_IP, IP_MULTICAST_TTL, &ttl, sizeof ttl), 0);
  ASSERT_EQ(sender.send("224.0.0.251", 5353), 0);
  EXPECT_EQ(counted().routable_group_packets, 0U);
  ASSERT_EQ(sender.send("239.1.1.1", 5405), 0);
  EXPECT_EQ(counted().routable_group_packets, 1U);
  EXPECT_EQ(counted().group_packets, 3U);
}

TEST_F(ExternalGate, AFrameOfAnUnknownTypeCountsOnlyIfANodeSentIt) {
  drop({1});
  send_frame(nodes_.b, frame(0x8899, ""));
  send_frame(nodes_.b, frame(ETH_P_MPLS_UC, ""));
  ASSERT_TRUE(wait_until([&] { return counted().unreadable_packets > 0; }));
  EXPECT_EQ(counted().unreadable_packets, 1U);
  EXPECT_EQ(counted().unreadable_protocol, std::uint64_t{ETH_P_MPLS_UC});
  send_frame(nodes_.a, frame(0x8899, ""));
  EXPECT_EQ(counted().unreadable_packets, 2U);
}

}  // namespace
}  // namespace zq::test
