// Packets of rare kinds: the gate treats those that it can parse, and counts the others.
#include "tests/support/frames.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr int kHopByHop = IPPROTO_HOPOPTS, kRouting = IPPROTO_ROUTING, kOptions = IPPROTO_DSTOPTS;

std::string address(const char* text, std::size_t size) {
  const auto bytes = value_of(IpAddress::parse(text)).bytes();
  return {reinterpret_cast<const char*>(bytes.data()) + 16 - size, size};
}

std::string ports(unsigned source, unsigned destination) {
  return word(source) + word(destination) + std::string(16, '\0');
}

// Returns a packet from b to a. `fragment`: flags and offset.
std::string ipv4(int protocol, const std::string& payload, unsigned fragment = 0, const std::string& options = "") {
  const auto words = static_cast<char>(0x45 + options.size() / 4);
  return std::string{words, '\0'} + word(20 + options.size() + payload.size()) + word(77) + word(fragment) +
         std::string{'\x40', static_cast<char>(protocol)} + word(0) + address(TwoNodes::kB4, 4) +
         address(TwoNodes::kA4, 4) + options + payload;
}
std::string ipv6(int protocol, const std::string& payload) {
  return std::string("\x60\0\0\0", 4) + word(payload.size()) + std::string{static_cast<char>(protocol), '\x40'} +
         address(TwoNodes::kB6, 16) + address(TwoNodes::kA6, 16) + payload;
}
// Prepends an extension header of 8 bytes, or 12 if its length counts words of 4 bytes.
std::string before(int next, const std::string& rest, unsigned length = 0) {
  return std::string{static_cast<char>(next), static_cast<char>(length)} + std::string(length == 0 ? 6 : 10, '\0') +
         rest;
}

class OddPackets : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(value_of(gate_.renew_lease(60s))); }

  void cut(const Scope& scope) {
    FaultSchedule schedule = test::cut(1);
    for (ScheduleEntry& entry : schedule.entries) entry.segments.front().scope = scope;
    check(gate_.load(schedule));
  }
  // Returns the fate of a frame from b: "dropped", "passed", "unreadable", "hidden" or "ignored".
  std::string send(const std::string& bytes) {
    const Counts before = counts();
    send_frame(nodes_.b, bytes);
    Counts after = before;
    wait_until([&] { return (after = counts()) != before; }, 300ms);
    for (std::size_t i = 0; i < after.size(); ++i) {
      if (after[i] != before[i]) return kNames[i];
    }
    return "ignored";
  }

 private:
  using Counts = std::array<std::uint64_t, 4>;
  static constexpr std::array kNames{"hidden", "unreadable", "dropped", "passed"};

  [[nodiscard]] Counts counts() const {
    const UnattributedPackets reported = value_of(gate_.unattributed()).front();
    const GateCounter counted = counter(gate_, kIngress, 1);
    return {reported.hidden_packets, reported.unreadable_packets, counted.dropped_packets, counted.passed_packets};
  }

  // The frames come from b's hardware address, which the address map has as a link-local address.
  [[nodiscard]] GateConfig config() const {
    GateConfig with_hardware = nodes_.config();
    with_hardware.address_map.push_back({prefix("fe80::ff:fe00:2"), 1});
    return with_hardware;
  }

  TwoNodes nodes_;
  Gate gate_ = nodes_.attach(config());
};

TEST_F(OddPackets, NothingCrossesACutUncounted) {
  cut({});
  const std::string packet = ipv4(IPPROTO_UDP, ports(7000, 7001));
  std::string tagged = word(ETH_P_IP) + packet;
  for (int tags = 1; tags <= 3; ++tags) {
    EXPECT_EQ(send(frame(ETH_P_8021Q, word(5) + tagged)), "dropped") << tags << " VLAN tags";
    tagged = word(ETH_P_8021Q) + word(5) + tagged;
  }
  EXPECT_EQ(send(frame(ETH_P_8021Q, word(5) + tagged)), "unreadable") << "4 VLAN tags";
  EXPECT_EQ(send(frame(ETH_P_PPP_SES, packet)), "unreadable");
  EXPECT_EQ(send(frame(ETH_P_MPLS_UC, packet)), "unreadable");
  EXPECT_EQ(send(frame(ETH_P_TIPC, packet)), "unreadable");
  EXPECT_EQ(send(frame(ETH_P_LLDP, packet)), "ignored");
  EXPECT_EQ(send(frame(38, "\x42\x42\x03")), "ignored") << "spanning tree";
  EXPECT_EQ(send(frame(ETH_P_IP, ipv4(IPPROTO_ESP, "secret"))), "dropped");
  EXPECT_EQ(send(frame(ETH_P_IP, ipv4(250, "unheard of"))), "dropped");
}

TEST_F(OddPackets, PortsAreFoundBehindAllHeaders) {
  Scope scope;
  scope.ports = {{7000, 7000}};
  cut(scope);
  const std::string met = ports(7000, 9), other = ports(9, 9);
  const auto v4 = [&](int protocol, const std::string& payload, unsigned fragment = 0,
                      const std::string& options = "") {
    return send(frame(ETH_P_IP, ipv4(protocol, payload, fragment, options)));
  };
  const auto v6 = [&](int protocol, const std::string& payload) {
    return send(frame(ETH_P_IPV6, ipv6(protocol, payload)));
  };
  for (const int protocol : {IPPROTO_UDP, IPPROTO_SCTP, IPPROTO_UDPLITE, IPPROTO_DCCP}) {
    SCOPED_TRACE(protocol);
    EXPECT_EQ(v4(protocol, met), "dropped");
    EXPECT_EQ(v4(protocol, met, 0, std::string("\x01\x01\x01\0", 4)), "dropped") << "options";
    EXPECT_EQ(v4(IPPROTO_AH, before(protocol, met, 1)), "dropped") << "authenticated";
    EXPECT_EQ(v6(protocol, met), "dropped");
    EXPECT_EQ(v6(kHopByHop, before(protocol, met)), "dropped");
    EXPECT_EQ(v6(kHopByHop, before(kRouting, before(kOptions, before(protocol, met)))), "dropped");
    EXPECT_EQ(v6(IPPROTO_FRAGMENT, before(protocol, met)), "dropped");
    EXPECT_EQ(v6(IPPROTO_AH, before(protocol, met, 1)), "dropped");
    EXPECT_EQ(v4(protocol, other), "passed");
    EXPECT_EQ(v6(kHopByHop, before(protocol, other)), "passed");
  }
}

TEST_F(OddPackets, PortsAreFoundInTunnels) {
  Scope scope;
  scope.protocol = IPPROTO_TCP;
  scope.ports = {{7000, 7000}};
  cut(scope);
  const std::string vxlan("\x08\0\0\0\0\0\x01\0", 8), options("\x02\0\x65\x58\0\0\0\0\0\0\0\0\0\0\0\0", 16);
  const auto udp = [](unsigned port, const std::string& payload) {
    return ipv4(IPPROTO_UDP, word(40000) + word(port) + word(8 + payload.size()) + word(0) + payload);
  };
  for (const auto& [fate, port] : {std::pair("dropped", 7000U), std::pair("passed", 7001U)}) {
    SCOPED_TRACE(port);
    const std::string v4 = ipv4(IPPROTO_TCP, ports(40000, port)), v6 = ipv6(IPPROTO_TCP, ports(port, 40000)),
                      of_link = frame(ETH_P_IP, v4);
    const std::vector<std::pair<const char*, std::string>> tunnels{
        {"IPv4 in IPv4", ipv4(IPPROTO_IPIP, v4)},
        {"IPv6 in IPv4", ipv4(IPPROTO_IPV6, v6)},
        {"GRE", ipv4(IPPROTO_GRE, word(0) + word(ETH_P_IP) + v4)},
        {"GRE with a key", ipv4(IPPROTO_GRE, word(0x2000) + word(ETH_P_IPV6) + word(0) + word(9) + v6)},
        {"VXLAN", udp(4789, vxlan + of_link)},
        {"VXLAN on any port", udp(7777, vxlan + of_link)},
        {"VXLAN in VXLAN", udp(4789, vxlan + frame(ETH_P_IP, udp(8472, vxlan + of_link)))},
        {"IPv4 in UDP", udp(1194, v4)},
        {"IPv6 in UDP", udp(1194, v6)},
        {"Geneve", udp(6081, options + of_link)}};
    for (const auto& [name, bytes] : tunnels) {
      EXPECT_EQ(send(frame(ETH_P_IP, bytes)), fate) << name;
    }
  }
  std::string deep = ipv4(IPPROTO_TCP, ports(40000, 7001));
  for (int envelopes = 1; envelopes <= 4; ++envelopes) {
    deep = ipv4(IPPROTO_IPIP, deep);
    EXPECT_EQ(send(frame(ETH_P_IP, deep)), envelopes < 4 ? "passed" : "hidden") << envelopes;
  }
  const std::string sealed = std::string("\x04\0\0\0", 4) + std::string(44, 'x');
  EXPECT_EQ(send(frame(ETH_P_IP, udp(51820, sealed))), "hidden") << "WireGuard";
  EXPECT_EQ(send(frame(ETH_P_IP, udp(51820, sealed + "x"))), "passed");
  EXPECT_EQ(send(frame(ETH_P_IP, udp(51820, sealed.substr(0, 32)))), "passed") << "with nothing in it";
}

TEST_F(OddPackets, HiddenPortsAreCountedWhereTheyMatter) {
  Scope scope;
  scope.protocol = IPPROTO_UDP;
  scope.ports = {{7000, 7000}};
  const std::string many = before(kOptions, before(kOptions, before(kOptions, before(kOptions, before(kOptions, "")))));
  const std::vector<std::pair<const char*, std::string>> hidden{
      {"IPsec", frame(ETH_P_IP, ipv4(IPPROTO_ESP, "secret"))},
      {"IPsec of IPv6", frame(ETH_P_IPV6, ipv6(IPPROTO_ESP, "secret"))},
      {"IPsec in UDP", frame(ETH_P_IP, ipv4(IPPROTO_UDP, ports(4500, 4500)))},
      {"seven headers", frame(ETH_P_IPV6, ipv6(kHopByHop, before(kOptions, many + before(IPPROTO_UDP, ""))))},
      {"a fragment before its first", frame(ETH_P_IP, ipv4(IPPROTO_UDP, "the rest", 100))},
  };
  const std::string of_tcp = frame(ETH_P_IP, ipv4(IPPROTO_TCP, "the rest", 100));
  cut(scope);
  for (const auto& [name, bytes] : hidden) EXPECT_EQ(send(bytes), "hidden") << name;
  EXPECT_EQ(send(of_tcp), "passed") << "not UDP, whatever its ports are";
  scope = {};
  scope.network = 1;  // which neither node is in
  cut(scope);
  for (const auto& [name, bytes] : hidden) EXPECT_EQ(send(bytes), "passed") << name;
}

}  // namespace
}  // namespace zq::test
