// Foreign programs on the same device: every fault works beside them, and they go on counting; and
// other traffic on the device does not notice that the gate comes and goes.
#include <iostream>

#include "tests/integration/agent/dataplane/gate/foreign.h"
#include "tests/support/flood.h"
#include "tests/support/gate_off.h"

namespace zq::test {
namespace {

enum class Way { kTcx, kXdp, kFilter };

struct Other {
  const char* name;
  Way way;
  Direction direction;  // the packets that it sees
  int verdict;          // a verdict that lets packets pass
};
void PrintTo(const Other& other, std::ostream* out) { *out << other.name; }

constexpr Other kOthers[] = {
    {"TcxEgressNext", Way::kTcx, kEgress, -1},
    {"TcxEgressPass", Way::kTcx, kEgress, 0},
    {"TcxIngressNext", Way::kTcx, kIngress, -1},
    {"TcxIngressPass", Way::kTcx, kIngress, 0},
    {"Xdp", Way::kXdp, kIngress, XDP_PASS},
    {"FilterEgress", Way::kFilter, kEgress, TC_ACT_OK},
    {"FilterIngress", Way::kFilter, kIngress, TC_ACT_OK},
};

class Beside : public testing::TestWithParam<Other> {
 protected:
  Beside()
      : counter_(GetParam().way == Way::kXdp ? BPF_PROG_TYPE_XDP : BPF_PROG_TYPE_SCHED_CLS, "theirs",
                 GetParam().verdict) {}
  void put_theirs() {
    switch (GetParam().way) {
      case Way::kTcx:
        link_ = put_ahead(nodes_.a, GetParam().direction, counter_.program());
        break;
      case Way::kXdp:
        put_xdp(nodes_.a, counter_.program());
        break;
      case Way::kFilter:
        nodes_.a.tc("qdisc add dev up0 clsact");
        add_filter(nodes_.a, GetParam().direction, 1, "theirs", counter_.program());
    }
  }
  // Sends datagrams both ways and returns how many of each direction have arrived.
  std::size_t exchange() {
    for (std::size_t i = 0; i < kEach; ++i) {
      EXPECT_EQ(a_.send(TwoNodes::kB4, 7000), 0);
      EXPECT_EQ(b_.send(TwoNodes::kA4, 7000), 0);
    }
    std::size_t at_a = 0;
    std::size_t at_b = 0;
    wait_until(
        [&] {
          at_a += a_.drain();
          at_b += b_.drain();
          return at_a == kEach && at_b == kEach;
        },
        300ms);
    EXPECT_EQ(at_a, at_b);
    return at_a;
  }
  // Exchanges datagrams, and expects the foreign program to count each one of its direction once.
  void expect_counted(std::size_t arrive) {
    const std::uint64_t before = counter_.count();
    EXPECT_EQ(exchange(), arrive);
    // XDP also sees packets that are dropped later, and those of other protocols.
    if (GetParam().way == Way::kXdp) {
      EXPECT_GE(counter_.count() - before, kEach);
    } else {
      EXPECT_EQ(counter_.count() - before, arrive);
    }
  }
  static FaultSchedule impaired(const Impairment& impairment) {
    FaultSchedule schedule = cut(1);
    for (ScheduleEntry& entry : schedule.entries) {
      entry.segments[0].treatment = Treatment::kImpair;
    }
    schedule.impairments = {impairment};
    return schedule;
  }

  static constexpr std::size_t kEach = 10;
  TwoNodes nodes_;
  ForeignCounter counter_;
  UniqueFd link_;
  UdpSocket a_{nodes_.a, TwoNodes::kA4, 7000};
  UdpSocket b_{nodes_.b, TwoNodes::kB4, 7000};
};

TEST_P(Beside, EveryFaultWorksAndTheirCountsGoOn) {
  if (!has_tcx()) return;  // without tcx a filter ahead of the gate is refused by name
  put_theirs();
  exchange();  // neighbours are known from here on
  Gate gate = nodes_.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  expect_counted(kEach);

  Impairment rate;
  rate.rate_bps = 1'000'000;
  check(gate.load(impaired(rate)));
  expect_counted(kEach);
  EXPECT_GE(counter(gate, GetParam().direction, 1).queued_packets, kEach);

  Impairment loss;
  loss.loss = {LossModel::Kind::kRandom, {1}};
  check(gate.load(impaired(loss)));
  expect_counted(0);
  check(gate.load(cut(1)));
  expect_counted(0);
  check(gate.load({}));
  expect_counted(kEach);
  EXPECT_THAT(value_of(gate.violations()), testing::IsEmpty());
  check(gate.detach());
  expect_counted(kEach);
}
INSTANTIATE_TEST_SUITE_P(Program, Beside, testing::ValuesIn(kOthers),
                         [](const auto& test) { return std::string(test.param.name); });

TEST(Overtaking, AProgramAttachedInFrontIsOvertakenWithoutAGap) {
  const TwoNodes nodes;
  if (!has_tcx()) return;  // without tcx a program ahead ends the fault
  Gate gate = nodes.attach();
  ASSERT_TRUE(value_of(gate.renew_lease(60s)));
  check(gate.load(cut(1)));
  const UdpSocket a(nodes.a, TwoNodes::kA4, 7000);
  const UdpSocket b(nodes.b, TwoNodes::kB4, 7000);
  // The program's verdict is "pass", after which the kernel calls no further program.
  const ForeignCounter blinding(BPF_PROG_TYPE_SCHED_CLS, "blinding", 0);
  {
    const UniqueFd link = put_ahead(nodes.a, kEgress, blinding.program());
    ASSERT_EQ(a.send(TwoNodes::kB4, 7000), 0);
    ASSERT_TRUE(b.receive()) << "the gate must be blind for this test";
    EXPECT_THAT(value_of(gate.stay_ahead()), testing::IsEmpty());
    ASSERT_EQ(a.send(TwoNodes::kB4, 7000), 0);
    EXPECT_FALSE(b.receive(50ms));
  }
  // A program that says "next" lets the gate decide: nothing leaks while the gate overtakes it.
  const ForeignCounter harmless(BPF_PROG_TYPE_SCHED_CLS, "harmless", -1);
  {
    Flood flood(a, TwoNodes::kB4, 7000, 20'000);
    for (int i = 0; i < 10; ++i) {
      const UniqueFd link = put_ahead(nodes.a, kEgress, harmless.program());
      EXPECT_THAT(value_of(gate.stay_ahead()), testing::IsEmpty());
      check(detach_tcx(link));  // closing it is not enough while another process inspects the link
    }
    flood.stop();
    EXPECT_GT(harmless.count(), 0U);
    EXPECT_GE(counter(gate, kEgress, 1).dropped_packets, flood.sent());
  }
  EXPECT_EQ(b.drain(), 0U);

  std::vector<std::string> found;
  for (int i = 0; i < 30 && found.empty(); ++i) {
    const UniqueFd link = put_ahead(nodes.a, kEgress, blinding.program());
    found = value_of(gate.stay_ahead());
    check(detach_tcx(link));
  }
  EXPECT_THAT(found, testing::ElementsAre(
                         testing::ContainsRegex("up0 egress: tcx program [0-9]+ 'blinding' repeatedly moves")));
}

TEST(Overtaking, AGateThatIsTakenOffIsAViolation) {
  const TwoNodes nodes;
  if (!has_tcx()) return;  // see Ownership.RemovedFiltersAreViolations
  Gate gate = nodes.attach();
  take_gate_off(nodes.a, "up0");
  EXPECT_THAT(value_of(gate.violations()), testing::ElementsAre("up0 egress: the gate's program is gone",
                                                                "up0 ingress: the gate's program is gone"));
  EXPECT_EQ(error_of(gate.detach()), "");
}

// Loss between a node's device and an undeclared address is counted by devices, as full socket buffers are no
// loss. The sending end of the veth counts the packets that the kernel had no room for.
TEST(Arming, LosesNothingOfUndeclaredPeers) {
  const TwoNodes nodes;
  if (!has_tcx()) return;                           // clsact costs a little of what the device sends
  const char* const kUndeclaredPeer = "10.66.0.9";  // not in the address map
  add_address(nodes.b, "up0", std::string(kUndeclaredPeer) + "/24");
  constexpr std::uint64_t kPackets = 50'000;
  for (const Direction direction : kHooks) {
    const bool out = direction == kEgress;
    const TestNetns& from = out ? nodes.a : nodes.b;
    const TestNetns& to = out ? nodes.b : nodes.a;
    const UdpSocket source(from, out ? TwoNodes::kA4 : kUndeclaredPeer, 7000);
    const UdpSocket sink(to, out ? kUndeclaredPeer : TwoNodes::kA4, 7000);
    ASSERT_EQ(source.send(out ? kUndeclaredPeer : TwoNodes::kA4, 7000), 0);
    ASSERT_TRUE(sink.receive()) << "neighbours know each other";
    const ForeignCounter arriving(BPF_PROG_TYPE_SCHED_CLS, "arriving", -1);
    const UniqueFd link = put_ahead(to, kIngress, arriving.program());
    const auto dropped = [&] {
      auto socket = from.run([] { return value_of(NetlinkSocket::open()); });
      return find_link(value_of(list_links(socket)), from.device_index("up0"))->tx_dropped;
    };
    const std::uint64_t dropped_before = dropped();

    Impairment rate;
    rate.rate_bps = 1'000'000;
    int lives = 0;
    Flood flood(source, out ? kUndeclaredPeer : TwoNodes::kA4, 7000, 20'000);
    for (; flood.sent() < kPackets || lives < 5; ++lives) {
      Gate gate = nodes.attach();
      ASSERT_TRUE(value_of(gate.renew_lease(60s)));
      check(gate.load(cut(1)));
      FaultSchedule slow = cut(1);
      for (ScheduleEntry& entry : slow.entries) entry.segments[0].treatment = Treatment::kImpair;
      slow.impairments = {rate};
      check(gate.load(slow));
      check(gate.load({}));
      check(gate.detach());
      sink.drain();
    }
    flood.stop();
    const std::uint64_t lost_between = dropped() - dropped_before;
    EXPECT_EQ(flood.errors(), 0U);
    EXPECT_TRUE(wait_until([&] { return arriving.count() + lost_between == flood.sent(); }))
        << arriving.count() << " and " << lost_between << " of " << flood.sent();
    EXPECT_LT(lost_between, flood.sent() / 100);
    std::cout << fmt::format("{}: {} packets, {} gates, {} without room in the kernel\n", to_string(direction),
                             flood.sent(), lives, lost_between);
  }
}

}  // namespace
}  // namespace zq::test
