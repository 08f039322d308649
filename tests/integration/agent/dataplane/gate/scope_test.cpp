// Scopes of segments: protocols, ports on either end, both families, VLANs; and which of several
// segments decides.
#include <linux/if_packet.h>
#include <net/ethernet.h>

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

FaultSegment drop(const Scope& scope) {
  FaultSegment segment;
  segment.window.from = since_boot();
  segment.window.until = segment.window.from + 60s;
  segment.scope = scope;
  return segment;
}

// Returns whether a datagram from `from` arrives at `to`, which nothing else uses. Waits until it has,
// or something was dropped.
bool crosses(const Gate& gate, const UdpSocket& from, const UdpSocket& to, const std::string& address,
             std::uint16_t port) {
  const auto dropped = [&] {
    return counter(gate, kEgress, 1).dropped_packets + counter(gate, kIngress, 1).dropped_packets;
  };
  const std::uint64_t before = dropped();
  EXPECT_EQ(from.send(address, port), 0);
  std::size_t received = 0;
  wait_until([&] { return (received += to.drain()) > 0 || dropped() > before; });
  return received > 0 || to.receive(20ms);
}

bool pings(const TestNetns& from, const char* address) {
  return std::system(
             fmt::format("nsenter --net=/run/netns/{} ping -c1 -W1 {} >/dev/null", from.name(), address).c_str()) == 0;
}

// Returns whether a TCP connection to a listener on the port is established in time.
bool connects(const TwoNodes& nodes, const char* address, std::uint16_t port) {
  const SocketAddress target(address, port);
  const auto open = [&](const TestNetns& netns, int flags) {
    return netns.run(
        [&] { return UniqueFd(::socket(target.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC | flags, 0)); });
  };
  const UniqueFd listener = open(nodes.b, 0);
  const int enabled = 1;
  (void)::setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
  if (::bind(listener.get(), target.get(), target.size) != 0 || ::listen(listener.get(), 8) != 0) {
    throw std::runtime_error("listen");
  }
  const UniqueFd client = open(nodes.a, 0);
  const timeval wait{1, 0};
  (void)::setsockopt(client.get(), SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
  return ::connect(client.get(), target.get(), target.size) == 0;
}

class Scoped : public testing::Test {
 protected:
  void load(std::vector<FaultSegment> segments, Direction direction = kEgress) {
    check(gate_.load({{{direction, 1, std::move(segments)}}, {}}));
  }
  // Returns whether a datagram with these ports gets from a to b, which both families must agree on.
  bool udp(std::uint16_t source, std::uint16_t destination) {
    const bool v4 = udp_over(TwoNodes::kA4, TwoNodes::kB4, source, destination);
    EXPECT_EQ(udp_over(TwoNodes::kA6, TwoNodes::kB6, source, destination), v4) << "the families";
    return v4;
  }
  bool udp_over(const char* from, const char* to, std::uint16_t source, std::uint16_t destination) {
    const UdpSocket a(nodes_.a, from, source);
    const UdpSocket b(nodes_.b, to, destination);
    return crosses(gate_, a, b, to, destination);
  }
  void SetUp() override { ASSERT_TRUE(value_of(gate_.renew_lease(60s))); }

  TwoNodes nodes_;
  Gate gate_ = nodes_.attach();
};

TEST_F(Scoped, AProtocolOfBothFamilies) {
  load({drop({.protocol = IPPROTO_UDP, .ports = {}, .source_ports = {}, .destination_ports = {}})});
  EXPECT_FALSE(udp(7000, 7001));
  EXPECT_TRUE(connects(nodes_, TwoNodes::kB4, 7002));
  EXPECT_TRUE(connects(nodes_, TwoNodes::kB6, 7002));
  EXPECT_TRUE(pings(nodes_.a, TwoNodes::kB4));

  load({drop({.protocol = IPPROTO_TCP, .ports = {}, .source_ports = {}, .destination_ports = {}})});
  EXPECT_TRUE(udp(7000, 7001));
  EXPECT_FALSE(connects(nodes_, TwoNodes::kB4, 7003));
  EXPECT_FALSE(connects(nodes_, TwoNodes::kB6, 7003));

  load({drop({.protocol = IPPROTO_ICMP, .ports = {}, .source_ports = {}, .destination_ports = {}})});
  EXPECT_TRUE(udp(7000, 7001));
  EXPECT_FALSE(pings(nodes_.a, TwoNodes::kB4));
  EXPECT_FALSE(pings(nodes_.a, TwoNodes::kB6)) << "ICMP stands for ICMPv6 too";
  EXPECT_GE(evidence(gate_, kEgress, 1).dropped_packets, 2U);
  EXPECT_EQ(evidence(gate_, kEgress, 1).exempt_packets, 0U) << "neighbour discovery is not meant";
}

TEST_F(Scoped, PortsOnEitherEnd) {
  Scope scope;
  scope.ports = {{7000, 7000}, {7100, 7110}};
  load({drop(scope)});
  EXPECT_FALSE(udp(7000, 7500));
  EXPECT_FALSE(udp(7500, 7000));
  EXPECT_FALSE(udp(7500, 7100));
  EXPECT_FALSE(udp(7110, 7500));
  EXPECT_TRUE(udp(7111, 7500));
  EXPECT_TRUE(udp(7500, 7099));
  EXPECT_TRUE(pings(nodes_.a, TwoNodes::kB4)) << "no ports, no match";
}

TEST_F(Scoped, PortsOfOneEnd) {
  Scope scope;
  scope.protocol = IPPROTO_UDP;
  scope.source_ports = {{7000, 7009}};
  load({drop(scope)});
  EXPECT_FALSE(udp(7009, 7500));
  EXPECT_TRUE(udp(7500, 7009));

  scope.source_ports.clear();
  scope.destination_ports = {{7000, 7009}};
  load({drop(scope)});
  EXPECT_TRUE(udp(7009, 7500));
  EXPECT_FALSE(udp(7500, 7009));
  EXPECT_TRUE(connects(nodes_, TwoNodes::kB4, 7001)) << "another protocol";
}

TEST_F(Scoped, LaterFragmentsHaveThePortsOfTheFirst) {
  Scope scope;
  scope.ports = {{7000, 7000}};
  const std::string large(4000, 'x');  // three fragments in either family
  for (const Direction direction : {kEgress, kIngress}) {
    load({drop(scope)}, direction);
    std::uint64_t dropped = 0;
    for (const Family& family : kFamilies) {
      SCOPED_TRACE(family.name);
      const UdpSocket a(nodes_.a, family.a, 7500), b(nodes_.b, family.b, 7501);
      const UdpSocket narrow_a(nodes_.a, family.a, 7000), narrow_b(nodes_.b, family.b, 7000);
      const bool out = direction == kEgress;
      ASSERT_EQ(out ? a.send(family.b, 7000, large) : b.send(family.a, 7000, large), 0);
      dropped += 3;
      EXPECT_TRUE(wait_until([&] { return evidence(gate_, direction, 1).dropped_packets == dropped; }))
          << evidence(gate_, direction, 1).dropped_packets;
      ASSERT_EQ(out ? a.send(family.b, 7501, large) : b.send(family.a, 7500, large), 0);
      EXPECT_TRUE((out ? b : a).receive());
    }
    EXPECT_EQ(evidence(gate_, direction, 1).dropped_packets, dropped);
  }
}

TEST_F(Scoped, ListsAreMetTogether) {
  Scope scope;
  scope.source_ports = {{7000, 7009}, {7020, 7020}};
  scope.destination_ports = {{7500, 7500}};
  scope.ports = {{7005, 7020}};
  load({drop(scope)});
  EXPECT_FALSE(udp(7005, 7500));
  EXPECT_FALSE(udp(7020, 7500));
  EXPECT_TRUE(udp(7004, 7500)) << "not in the list for either end";
  EXPECT_TRUE(udp(7005, 7501));
  EXPECT_TRUE(udp(7500, 7005)) << "the wrong way round";
}

TEST_F(Scoped, AnswersOfAServiceAtTheIngress) {
  Scope scope;
  scope.source_ports = {{7500, 7500}};
  load({drop(scope)}, kIngress);
  const UdpSocket a(nodes_.a, TwoNodes::kA4, 7000);
  const UdpSocket service(nodes_.b, TwoNodes::kB4, 7500);
  const UdpSocket other(nodes_.b, TwoNodes::kB4, 7501);
  EXPECT_TRUE(crosses(gate_, a, service, TwoNodes::kB4, 7500));
  EXPECT_FALSE(crosses(gate_, service, a, TwoNodes::kA4, 7000));
  EXPECT_TRUE(crosses(gate_, other, a, TwoNodes::kA4, 7000));
}

// Both nodes are in a second network too, with one more address of each family.
TEST(ScopedToANetwork, ReachesItsAddressesOnEitherEndAndNoOthers) {
  const TwoNodes nodes;
  constexpr const char* kA = "10.67.0.1";
  constexpr const char* kB = "10.67.0.2";
  constexpr const char* kA6 = "fd67::1";
  constexpr const char* kB6 = "fd67::2";
  GateConfig config = nodes.config();
  for (MappedPrefix& first : config.address_map) first.network = 1;
  for (const auto& [node, address, length, group] :
       {std::tuple(&nodes.a, kA, "/24", 0U), std::tuple(&nodes.b, kB, "/24", 1U), std::tuple(&nodes.a, kA6, "/64", 0U),
        std::tuple(&nodes.b, kB6, "/64", 1U)}) {
    add_address(*node, "up0", std::string(address) + length);
    config.address_map.push_back({prefix(address), group, 2});
  }
  Gate gate = nodes.attach(config);
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  const auto crosses_over = [&](const char* from, const char* to) {
    const UdpSocket a(nodes.a, from, 7000);
    const UdpSocket b(nodes.b, to, 7001);
    return crosses(gate, a, b, to, 7001);
  };
  Scope scope;
  for (const auto network : {std::uint8_t{1}, std::uint8_t{2}}) {
    scope.network = network;
    check(gate.load({{{kEgress, 1, {drop(scope)}}}, {}}));
    EXPECT_EQ(crosses_over(TwoNodes::kA4, TwoNodes::kB4), network == 2);
    EXPECT_EQ(crosses_over(TwoNodes::kA6, TwoNodes::kB6), network == 2);
    EXPECT_EQ(crosses_over(kA, kB), network == 1);
    EXPECT_EQ(crosses_over(kA6, kB6), network == 1);
    EXPECT_FALSE(crosses_over(kA, TwoNodes::kB4)) << "one end is enough";
    EXPECT_FALSE(crosses_over(TwoNodes::kA4, kB));
  }
  scope.protocol = IPPROTO_TCP;
  check(gate.load({{{kEgress, 1, {drop(scope)}}}, {}}));
  EXPECT_TRUE(crosses_over(kA, kB)) << "in the network, but no TCP";
  scope.network = kMaxNetworks + 1;
  EXPECT_FALSE(gate.load({{{kEgress, 1, {drop(scope)}}}, {}}));
}

TEST_F(Scoped, TheFirstThatMatchesDecides) {
  Scope spared;
  spared.ports = {{7000, 7000}};
  FaultSegment pass = drop(spared);
  pass.treatment = Treatment::kImpair;
  Impairment harmless;  // so improbable that it never happens
  harmless.duplicate = 1e-9;
  FaultSegment ended = drop({});
  ended.window.from -= 10s;
  ended.window.until = ended.window.from + 1s;
  check(gate_.load({{{kEgress, 1, {ended, pass, drop({})}}}, {harmless}}));
  EXPECT_TRUE(udp(7000, 7500));
  EXPECT_FALSE(udp(7001, 7500));
  auto proofs = value_of(gate_.evidence());
  ASSERT_EQ(proofs.size(), 3U);
  EXPECT_EQ(proofs[0].dropped_packets, 0U);
  EXPECT_EQ(proofs[1].impaired_packets, 2U);
  EXPECT_EQ(proofs[1].segment, 1U);
  EXPECT_GE(proofs[2].dropped_packets, 2U);

  check(gate_.load({{{kEgress, 1, {ended, drop({}), pass}}}, {harmless}}));
  EXPECT_FALSE(udp(7000, 7500));
  proofs = value_of(gate_.evidence());
  EXPECT_GE(proofs[1].dropped_packets, 2U);
  EXPECT_EQ(proofs[2].impaired_packets, 0U);
}

TEST_F(Scoped, AllSixtyFourSegmentsAreSeen) {
  std::vector<FaultSegment> segments;
  for (std::uint16_t i = 0; i < kMaxSegments; ++i) {
    Scope scope;
    for (std::uint16_t range = 0; range < kMaxPortRanges; ++range) {
      const auto port = static_cast<std::uint16_t>(10'000 + i * 100 + range * 2);
      scope.destination_ports.push_back({port, port});
    }
    segments.push_back(drop(scope));
  }
  load(std::move(segments));
  EXPECT_FALSE(udp(7000, 10'000));
  EXPECT_FALSE(udp(7000, 10'000 + 63 * 100 + 14)) << "the last range of the last segment";
  EXPECT_TRUE(udp(7000, 10'000 + 63 * 100 + 13));
  EXPECT_EQ(value_of(gate_.evidence())[63].dropped_packets, 2U);
}

TEST_F(Scoped, EvidenceIsOfItsOwnScope) {
  Scope scope;
  scope.ports = {{7000, 7000}};
  FaultSegment later = drop(scope);
  later.window.from += 300ms;
  load({later});
  EXPECT_TRUE(udp(7001, 7500));
  EXPECT_EQ(evidence(gate_, kEgress, 1).last_passed_mono_ns, 0) << "not in scope";
  EXPECT_TRUE(udp(7000, 7500));
  const std::int64_t passed = evidence(gate_, kEgress, 1).last_passed_mono_ns;
  EXPECT_GT(passed, 0);
  EXPECT_LT(passed, later.window.from.count());
  ASSERT_TRUE(wait_until([&] { return since_boot() > later.window.from; }));
  EXPECT_FALSE(udp(7000, 7500));
  EXPECT_TRUE(udp(7001, 7500));
  EXPECT_EQ(evidence(gate_, kEgress, 1).passed_packets, 0U);
  check(gate_.load({}));
  EXPECT_TRUE(udp(7001, 7500));
  EXPECT_EQ(evidence(gate_, kEgress, 1).first_passed_mono_ns, 0) << "not in scope";
  EXPECT_TRUE(udp(7000, 7500));
  EXPECT_GT(evidence(gate_, kEgress, 1).first_passed_mono_ns, 0);
}

// A tagged UDP datagram as another host would put it on the wire.
std::vector<std::uint8_t> tagged_datagram(std::uint16_t source, std::uint16_t destination) {
  std::vector<std::uint8_t> frame(12, 0xff);
  const auto put16 = [&](std::uint32_t value) {
    frame.push_back(static_cast<std::uint8_t>(value >> 8));
    frame.push_back(static_cast<std::uint8_t>(value));
  };
  for (const std::uint32_t word : {0x8100U, 0x0007U, 0x0800U}) put16(word);
  for (const std::uint32_t word : {0x4500U, 30U, 0U, 0U, 0x4011U, 0U, 0x0a42U, 2U, 0x0a42U, 1U}) put16(word);
  for (const std::uint32_t word : {std::uint32_t{source}, std::uint32_t{destination}, 10U, 0U}) {
    put16(word);
  }
  put16(0);
  return frame;
}

TEST_F(Scoped, InsideAVlanTag) {
  Scope scope;
  scope.destination_ports = {{7000, 7000}};
  load({drop(scope)}, kIngress);
  const UniqueFd raw =
      nodes_.b.run([] { return UniqueFd(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL))); });
  sockaddr_ll to{};
  to.sll_family = AF_PACKET;
  to.sll_ifindex = static_cast<int>(nodes_.b.device_index("up0"));
  to.sll_halen = ETH_ALEN;
  const auto send = [&](std::uint16_t port) {
    const auto frame = tagged_datagram(7500, port);
    ASSERT_EQ(::sendto(raw.get(), frame.data(), frame.size(), 0, reinterpret_cast<const sockaddr*>(&to), sizeof to),
              static_cast<ssize_t>(frame.size()));
  };
  send(7000);
  send(7000);
  send(7001);
  EXPECT_TRUE(wait_until([&] { return counter(gate_, kIngress, 1).passed_packets >= 1; }));
  EXPECT_EQ(evidence(gate_, kIngress, 1).dropped_packets, 2U);
}

TEST_F(Scoped, RefusesWhatCannotBe) {
  Scope scope;
  scope.protocol = IPPROTO_ICMP;
  scope.ports = {{1, 1}};
  const auto refusal = [&](const FaultSegment& segment) {
    return error_of(gate_.load({{{kEgress, 1, {segment}}}, {}}));
  };
  EXPECT_THAT(refusal(drop(scope)), testing::HasSubstr("has no ports"));
  scope.protocol = IPPROTO_TCP;
  scope.ports = {{9, 1}};
  EXPECT_THAT(refusal(drop(scope)), testing::HasSubstr("9-1"));
  scope.ports.assign(kMaxPortRanges + 1, {1, 1});
  EXPECT_THAT(refusal(drop(scope)), testing::HasSubstr("at most 8"));
  FaultSegment flapping = drop({});
  flapping.period = 100ms;
  EXPECT_THAT(refusal(flapping), testing::HasSubstr("is on for 0 ns"));
  FaultSegment impaired = drop({});
  impaired.treatment = Treatment::kImpair;
  EXPECT_THAT(refusal(impaired), testing::HasSubstr("impairment 0, but there are 0"));
}

}  // namespace
}  // namespace zq::test
