// Multicast and broadcast packets: each receiver's gate impairs them once, as the sender's gate
// does with all other packets.
#include <set>

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr std::uint16_t kPort = 5405;

struct Many {
  const char* name;
  const char* target;
  bool v6;
};

class ToMany : public testing::TestWithParam<Many> {
 protected:
  // Returns a socket at a node that receives packets to the target and to the node itself.
  [[nodiscard]] UdpSocket listen(const TestNetns& at, const char* v4) const {
    UdpSocket socket(at, GetParam().v6 ? "::" : "0.0.0.0", kPort);
    const SocketAddress group(GetParam().target, kPort);
    if (GetParam().v6) {
      ipv6_mreq join{};
      join.ipv6mr_multiaddr = reinterpret_cast<const sockaddr_in6*>(group.get())->sin6_addr;
      join.ipv6mr_interface = at.device_index("up0");
      set(socket, IPPROTO_IPV6, IPV6_ADD_MEMBERSHIP, join);
    } else if (std::string_view(GetParam().target).starts_with("239.")) {
      ip_mreq join{};
      join.imr_multiaddr = reinterpret_cast<const sockaddr_in*>(group.get())->sin_addr;
      join.imr_interface = reinterpret_cast<const sockaddr_in*>(SocketAddress(v4, 0).get())->sin_addr;
      set(socket, IPPROTO_IP, IP_ADD_MEMBERSHIP, join);
    }
    return socket;
  }
  template <class Value>
  static void set(const UdpSocket& socket, int level, int option, const Value& value) {
    ASSERT_EQ(::setsockopt(socket.fd(), level, option, &value, sizeof value), 0) << errno;
  }
  [[nodiscard]] UdpSocket speaker(const TestNetns& at, const char* v4, const char* v6,
                                  std::uint16_t port = 7000) const {
    UdpSocket socket(at, GetParam().v6 ? v6 : v4, port);
    set(socket, SOL_SOCKET, SO_BROADCAST, 1);
    return socket;
  }
  void send(const UdpSocket& from, const char* to, int count = 20) const {
    for (int i = 0; i < count; ++i) ASSERT_EQ(from.send(to, kPort), 0);
  }

  // Impairs multicast and broadcast packets from b, and no others.
  void impair(const Impairment& impairment) {
    const Nanos now = since_boot();
    check(gate_.load({{{kIngress, 1, {{.window = {now, now + 60s}, .treatment = Treatment::kImpair, .to_many = true}}}},
                      {impairment}}));
  }
  [[nodiscard]] std::uint64_t met() const { return evidence(gate_, kIngress, 1).impaired_packets; }
  // The count may include multicast packets of the kernel's own.
  void expect_met(std::uint64_t packets) const {
    EXPECT_TRUE(wait_until([&] { return met() >= packets; })) << met();
  }
  static std::size_t receive(const UdpSocket& at, std::size_t expected) {
    std::size_t received = 0;
    wait_until([&] { return (received += at.drain()) >= expected; });
    return received;
  }
  void SetUp() override { ASSERT_TRUE(value_of(gate_.renew_lease(60s))); }

  TwoNodes nodes_;
  Gate gate_ = nodes_.attach();
  UdpSocket a_ = listen(nodes_.a, TwoNodes::kA4);
  UdpSocket b_ = speaker(nodes_.b, TwoNodes::kB4, TwoNodes::kB6);
  const char* to_a_ = GetParam().v6 ? TwoNodes::kA6 : TwoNodes::kA4;
};
class TimedToMany : public ToMany {};

TEST_P(ToMany, IsLostWhereItArrivesAndTheRestIsNot) {
  Impairment lossy;
  lossy.loss = {LossModel::Kind::kRandom, {1}};
  impair(lossy);
  send(b_, GetParam().target);
  expect_met(20);
  EXPECT_EQ(a_.drain(), 0U);
  send(b_, to_a_);
  EXPECT_EQ(receive(a_, 20), 20U) << "its sender has impaired it";
}

TEST_P(ToMany, IsDoubled) {
  Impairment twice;
  twice.duplicate = 1;
  impair(twice);
  send(b_, GetParam().target);
  EXPECT_EQ(receive(a_, 40), 40U);
  expect_met(20);
}

TEST_P(ToMany, IsHeldToARate) {
  Impairment slow;
  slow.rate_bps = 40'000;  // 100 datagrams a second
  impair(slow);
  const MonoTime began = mono_now();
  send(b_, GetParam().target, 60);
  EXPECT_EQ(receive(a_, 60), 60U);
  EXPECT_GT(mono_now() - began, 100ms) << "600 ms less what a burst may hold";
  expect_met(60);
}

TEST_P(ToMany, LosesSomeConnectionsOfAGrayFailureForGood) {
  Impairment gray;
  gray.gray = 0.5;
  impair(gray);
  constexpr std::uint64_t kSpeakers = 40;
  std::vector<UdpSocket> speakers;
  for (std::uint16_t port = 8000; port < 8000 + kSpeakers; ++port) {
    speakers.push_back(speaker(nodes_.b, TwoNodes::kB4, TwoNodes::kB6, port));
  }
  std::set<std::size_t> arrived;
  for (std::uint64_t round = 1; round <= 3; ++round) {
    for (const UdpSocket& speaker : speakers) send(speaker, GetParam().target, 1);
    expect_met(round * kSpeakers);
    std::size_t count = 0;
    while (a_.receive(100ms)) ++count;
    arrived.insert(count);
  }
  ASSERT_EQ(arrived.size(), 1U) << "not the same in every round";
  EXPECT_GT(*arrived.begin(), 0U);
  EXPECT_LT(*arrived.begin(), kSpeakers);
}

TEST_P(ToMany, IsDroppedByACutAtTheReceiver) {
  check(gate_.load(cut(1)));
  send(b_, GetParam().target);
  EXPECT_TRUE(wait_until([&] { return evidence(gate_, kIngress, 1).dropped_packets >= 20; }));
  EXPECT_EQ(a_.drain(), 0U);
}

TEST_P(ToMany, PassesTheSendersGateAndIsCountedThere) {
  check(gate_.load(cut(1)));
  const UdpSocket b = listen(nodes_.b, TwoNodes::kB4);
  const UdpSocket a = speaker(nodes_.a, TwoNodes::kA4, TwoNodes::kA6);
  send(a, GetParam().target);
  EXPECT_EQ(receive(b, 20), 20U);
  EXPECT_EQ(value_of(gate_.unattributed()).front().group_packets, 20U);
  EXPECT_EQ(value_of(gate_.unattributed()).front().undeclared_packets, 0U);
}

TEST_P(ToMany, IsNotCountedWhereItIsExempt) {
  check(gate_.detach());
  GateConfig config = nodes_.config();
  config.exempt.emplace_back().port = kPort;
  Gate gate = nodes_.attach(config);
  check(gate.load(cut(1)));
  const UdpSocket a = speaker(nodes_.a, TwoNodes::kA4, TwoNodes::kA6);
  send(a, GetParam().target);
  ASSERT_EQ(a.send(GetParam().target, kPort + 1), 0);
  EXPECT_EQ(value_of(gate.unattributed()).front().group_packets, 1U);
}

// Measures the first arrivals' delay. Without netem in the kernel the planner requests none.
TEST_P(TimedToMany, IsDelayedOnceWhereItArrives) {
  Impairment late;
  late.delay = 50ms;
  impair(late);
  for (const auto& [target, delay] : {std::pair(GetParam().target, 50ms), std::pair(to_a_, 0ms)}) {
    const MonoTime began = mono_now();
    send(b_, target, 1);
    ASSERT_TRUE(a_.receive());
    EXPECT_GE(mono_now() - began, Nanos{delay}) << target;
    EXPECT_LT(mono_now() - began, Nanos{delay + 10ms}) << target;
  }
}

constexpr Many kKinds[] = {{"Multicast", "239.1.1.1", false},
                           {"Broadcast", "255.255.255.255", false},
                           {"BroadcastOfANetwork", "10.66.0.255", false},
                           {"Multicast6", "ff05::5405", true}};
const auto name_of = [](const auto& test) { return std::string(test.param.name); };
INSTANTIATE_TEST_SUITE_P(Kind, ToMany, testing::ValuesIn(kKinds), name_of);
INSTANTIATE_TEST_SUITE_P(Kind, TimedToMany, testing::ValuesIn(kKinds), name_of);

}  // namespace
}  // namespace zq::test
