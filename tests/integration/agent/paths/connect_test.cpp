// Tests path probes that are TCP connection attempts.
#include <algorithm>
#include <fstream>

#include "agent/paths/prober.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

IpAddress ip(const char* text) { return value_of(IpAddress::parse(text)); }

// A managed database, for example, answers no pings, but accepts or refuses connections.
TEST(PathConnects, ProbeAgentlessTargetsByAttemptsToConnect) {
  const TestNetns here, there;
  connect_veth(here, "up0", there, "up0");
  for (const char* address : {"10.66.0.1/24", "fd66::1/64"}) add_address(here, "up0", address);
  for (const char* address : {"10.66.0.2/24", "fd66::2/64"}) add_address(there, "up0", address);
  there.run([] { std::ofstream("/proc/sys/net/ipv4/icmp_echo_ignore_all") << "1\n"; });
  constexpr std::uint16_t kOpen = 5432, kClosed = 5433;
  const UniqueFd listener = there.run([&] {
    UniqueFd fd(::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    const SocketAddress any("::", kOpen);
    if (::bind(fd.get(), any.get(), any.size) != 0 || ::listen(fd.get(), 8) != 0) {
      throw std::runtime_error("listening there");
    }
    return fd;
  });
  ArmOrder order;
  order.run = "run";
  order.own = {ip("10.66.0.1"), ip("fd66::1")};
  order.probe_port = 5799;
  order.probe_rate = 500;
  order.targets = {{"db", ip("10.66.0.2"), 1, true, kOpen},
                   {"db", ip("fd66::2"), 1, true, kOpen},
                   {"closed", ip("10.66.0.2"), 1, true, kClosed},
                   {"absent", ip("10.66.0.77"), 1, true, kOpen},
                   {"db", ip("10.66.0.2"), 1, true}};
  const auto a = here.run([&] { return value_of(PathProber::start(order, "a")); });
  ASSERT_TRUE(wait_until(
      [&] {
        const auto counts = a->measure();
        return std::min({counts.sent(0).echoed(), counts.sent(1).echoed(), counts.sent(2).echoed()}) >= 10;
      },
      20s))
      << a->measure().ShortDebugString();
  const auto counts = a->measure();
  for (const int i : {0, 1, 2}) {
    SCOPED_TRACE(i);
    EXPECT_GE(counts.sent(i).echoed() + 2, counts.sent(i).sent());
    EXPECT_LE(counts.sent(i).echoed(), counts.sent(i).sent());
    EXPECT_EQ(counts.sent(i).echoed_in_window(), 0U);
    EXPECT_GT(counts.sent(i).stage_rtt().p50_ns(), 0);
    EXPECT_LT(counts.sent(i).sent(), 300U) << "no flood";
  }
  EXPECT_EQ(counts.sent(3).echoed(), 0U);
  EXPECT_EQ(counts.sent(4).echoed(), 0U) << "it answers no pings";
  EXPECT_EQ(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC), -1)
      << "the database's own program never hears of it";
  a->set_schedule(
      {.entries = {{Direction::kEgress, 1, {{.window = {Nanos{0}, 60s}}}}}, .impairments = {}, .start = mono_now()});
  EXPECT_TRUE(wait_until([&] { return a->measure().sent(0).echoed_in_window() > 2; }, 20s))
      << "there is no gate here: a leak";
}

// A fault that rejects makes this node itself refuse connections in the peer's name.
TEST(PathConnects, TakeNoAnswerFromThisNodeForThePeers) {
  const TwoNodes nodes;
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  ArmOrder order;
  order.run = "run";
  order.own = {ip(TwoNodes::kA4), ip(TwoNodes::kA6)};
  order.probe_port = 5799;
  order.probe_rate = 100;
  order.targets = {{"db", ip(TwoNodes::kB4), 1, true, 5432}, {"db", ip(TwoNodes::kB6), 1, true, 5432}};
  const auto prober = nodes.a.run([&] { return value_of(PathProber::start(order, "a")); });
  const auto both = [&](std::uint64_t (zonequake::PathSent::*count)() const) {
    const auto counts = prober->measure();
    return std::min((counts.sent(0).*count)(), (counts.sent(1).*count)());
  };
  ASSERT_TRUE(wait_until([&] { return both(&zonequake::PathSent::echoed) > 5; }, 20s)) << "the peer refuses by itself";
  FaultSchedule reject = cut(1);
  for (ScheduleEntry& entry : reject.entries) entry.segments[0].treatment = Treatment::kReject;
  check(gate.load(reject));
  prober->set_schedule(reject);
  ASSERT_TRUE(wait_until([&] { return both(&zonequake::PathSent::sent_in_window) > 20; }, 20s));
  EXPECT_GT(counter(gate, kEgress, 1).rejected_packets, 20U);
  const auto counts = prober->measure();
  EXPECT_EQ(counts.sent(0).echoed_in_window(), 0U);
  EXPECT_EQ(counts.sent(1).echoed_in_window(), 0U);
}

}  // namespace
}  // namespace zq::test
