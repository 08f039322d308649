// Tests that shaping devices do not change the uplink's qdiscs, leave nothing behind, and detect interference.
#include "agent/dataplane/queues/shaping_devices.h"

#include <linux/pkt_sched.h>

#include "agent/dataplane/gate/capability_report.h"
#include "agent/dataplane/gate/monitor.h"
#include "agent/dataplane/queues/queue_support.h"
#include "tests/integration/agent/dataplane/queues/shaping_device_fixture.h"
#include "tests/integration/agent/dataplane/queues/traffic.h"

namespace zq::test {
namespace {

using testing::HasSubstr;

// The device's qdiscs without clsact, as tc(8) shows them.
std::string roots(const ShapingNodes& nodes) { return nodes.tc("qdisc show dev up0 | grep -v clsact"); }

constexpr const char* kRootQdiscs[] = {
    "",  // what the device came with
    "root handle 5: pfifo limit 77",
    "root handle 5: pfifo_fast",
    "root handle 5: mq",
    "root handle 1: htb default 10",
    "root handle 5: tbf rate 900mbit burst 64kb latency 50ms",
    "root handle 5: fq",
    "root handle 5: fq_codel",
    "root handle 5: prio",
    "root handle 5: sfq",
    "root handle 5: netem delay 1ms",
};

// Returns false where this kernel has no such qdisc.
bool add_root_qdisc(const ShapingNodes& nodes, const std::string& root) {
  const std::string add = fmt::format("tc -n {} qdisc add dev up0 {} 2>/dev/null", nodes.a.name(), root);
  if (!root.empty() && std::system(add.c_str()) != 0) return false;
  if (root.find("htb") != std::string::npos) {
    nodes.a.tc("class add dev up0 parent 1: classid 1:10 htb rate 2gbit quantum 60000");
  }
  return true;
}

TEST(ShapingDevices, EveryRootQdiscIsLeftAlone) {
  std::vector<std::string> tried;
  for (const char* const root : kRootQdiscs) {
    SCOPED_TRACE(root);
    const ShapingNodes nodes;
    if (!add_root_qdisc(nodes, root)) continue;
    tried.emplace_back(root);
    const std::string before = nodes.dump();
    const std::string roots_before = roots(nodes);
    nodes.put_stamp(kEgress, 9);
    nodes.put_stamp(kIngress, 10);
    Shaper shaper = nodes.shaper();
    check(shaper.prepare({queue(9, rate(50'000'000)), queue(10, rate(50'000'000), kIngress)}));
    const Echo echo(nodes.b, ShapingNodes::kB4, 7000);
    (void)median_round_trip(nodes.a, ShapingNodes::kA4, ShapingNodes::kB4, 7000);  // 21 each way
    EXPECT_GE(state_of(shaper, 9).sent_packets, 21U);
    EXPECT_GE(state_of(shaper, 10).sent_packets, 21U);
    EXPECT_EQ(roots(nodes), roots_before);
    EXPECT_THAT(nodes.dump(), testing::AllOf(HasSubstr("link zq-egress"), HasSubstr("link zq-ingress"),
                                             HasSubstr("qdisc zq-egress htb handle 7a71:0")));
    EXPECT_THAT(value_of(shaper.violations()), testing::IsEmpty());
    check(shaper.remove(1s));
    nodes.take_stamp(kEgress);
    nodes.take_stamp(kIngress);
    EXPECT_EQ(nodes.dump(), before);
    EXPECT_EQ(roots(nodes), roots_before);
  }
  EXPECT_GE(tried.size(), 6U) << fmt::format("only {}", fmt::join(tried, ", "));
}

// The same nodes and shaping devices serve for all qdiscs, because making them is slow in the VM.
TEST(TimedShapingDevices, HoldNothingUpWithAnyRootQdisc) {
  const ShapingNodes nodes;
  nodes.put_stamp(kEgress, 9);
  nodes.put_stamp(kIngress, 10);
  Shaper shaper = nodes.shaper();
  check(shaper.prepare({queue(9, rate(50'000'000)), queue(10, rate(50'000'000), kIngress)}));
  const Echo echo(nodes.b, ShapingNodes::kB4, 7000);
  unsigned tried = 0;
  for (const char* const root : kRootQdiscs) {
    SCOPED_TRACE(root);
    if (!add_root_qdisc(nodes, root)) continue;
    ++tried;
    EXPECT_LT(median_round_trip(nodes.a, ShapingNodes::kA4, ShapingNodes::kB4, 7000), 100ms);
    if (*root != '\0') nodes.a.tc("qdisc del dev up0 root");
  }
  EXPECT_GE(tried, 6U);
  EXPECT_GE(state_of(shaper, 9).sent_packets, 21U * tried);
  EXPECT_GE(state_of(shaper, 10).sent_packets, 21U * tried);
  check(shaper.remove(1s));
}

TEST(ShapingDevices, TheDestructorRemovesWhatItMade) {
  const ShapingNodes nodes;
  const std::string before = nodes.dump();
  {
    Shaper shaper = nodes.shaper();
    EXPECT_EQ(nodes.dump(), before) << "make() makes nothing yet";
    check(shaper.prepare({queue(1, rate(1'000'000))}));
    EXPECT_NE(nodes.dump(), before);
  }
  EXPECT_EQ(nodes.dump(), before);
}

TEST(ShapingDevices, ClassesAreAddedToThoseThatAreThere) {
  const ShapingNodes nodes;
  Shaper shaper = nodes.shaper();
  check(shaper.prepare({queue(1, rate(1'000'000))}));
  check(shaper.prepare({queue(1, rate(1'000'000)), queue(2, rate(2'000'000))}));
  check(shaper.prepare({queue(3, rate(2'000'000), kIngress)}));
  EXPECT_THAT(value_of(shaper.state()), testing::SizeIs(3));
  EXPECT_THAT(value_of(shaper.violations()), testing::IsEmpty());
  EXPECT_THAT(error_of(shaper.prepare({queue(2, rate(3'000'000))})), HasSubstr("cannot become"));
}

TEST(ShapingDevices, ASecondShaperIsRefused) {
  const ShapingNodes nodes;
  Shaper first = nodes.shaper();
  check(first.prepare({queue(1, rate(1'000'000))}));
  Shaper second = nodes.shaper();
  const Status refused = second.prepare({queue(1, rate(1'000'000))});
  EXPECT_THAT(error_of(refused), HasSubstr("'zq-exit': it already exists"));
  EXPECT_THAT(value_of(first.violations()), testing::IsEmpty());
}

TEST(ShapingDevices, RemovalWaitsForWhatIsInside) {
  const ShapingNodes nodes;
  nodes.put_stamp(kEgress, 4, kMarked);
  Shaper shaper = nodes.shaper();
  check(shaper.prepare({queue(4, rate(1'000'000))}));
  const UdpSocket a(nodes.a, ShapingNodes::kA4, 7001);
  set_mark(a.fd(), kMarked);
  const UdpSocket b(nodes.b, ShapingNodes::kB4, 7001);
  const std::string text(1000, 'x');  // 8.3 ms each
  for (int i = 0; i < 14; ++i) ASSERT_EQ(a.send(ShapingNodes::kB4, 7001, text), 0);
  EXPECT_GT(state_of(shaper, 4).backlog_packets, 5U);
  check(shaper.remove(5s));
  EXPECT_EQ(b.drain(), 14U);
  const QueueState last = state_of(shaper, 4);
  EXPECT_EQ(last.sent_packets, 14U);
  EXPECT_EQ(last.backlog_packets + last.discarded_packets + last.dropped_packets, 0U);
  check(shaper.remove(5s));
}

TEST(ShapingDevices, RemovalCountsWhatItDiscards) {
  const ShapingNodes nodes;
  nodes.put_stamp(kEgress, 4, kMarked);
  Shaper shaper = nodes.shaper();
  check(shaper.prepare({queue(4, rate(100'000))}));
  const UdpSocket a(nodes.a, ShapingNodes::kA4, 7001);
  set_mark(a.fd(), kMarked);
  const UdpSocket b(nodes.b, ShapingNodes::kB4, 7001);
  const std::string text(1000, 'x');  // 83 ms each; 16,000 bytes of them fit
  for (int i = 0; i < 40; ++i) ASSERT_EQ(a.send(ShapingNodes::kB4, 7001, text), 0);
  check(shaper.remove(100ms));
  const QueueState last = state_of(shaper, 4);
  EXPECT_EQ(last.sent_packets, b.drain());
  EXPECT_GE(last.discarded_packets, 10U);
  EXPECT_GE(last.excess_packets, 10U);
  EXPECT_EQ(last.dropped_packets, 0U);
  EXPECT_EQ(last.sent_packets + last.discarded_packets + last.excess_packets, 40U);
}

TEST(ShapingDevices, ThatFillTheMachinesMemoryAreAViolation) {
  const ShapingNodes nodes;
  nodes.put_stamp(kEgress, 4, kMarked);
  constexpr std::uint64_t kMost = 10'000;  // four packets
  Shaper shaper =
      nodes.a.run([&] { return value_of(Shaper::make({nodes.uplink}, nodes.object->shaper_programs(), kMost)); });
  check(shaper.prepare({queue(4, rate(100'000))}));
  EXPECT_THAT(value_of(shaper.violations()), testing::IsEmpty());
  const UdpSocket a(nodes.a, ShapingNodes::kA4, 7001);
  set_mark(a.fd(), kMarked);
  const std::string text(1000, 'x');  // 83 ms each
  for (int i = 0; i < 14; ++i) ASSERT_EQ(a.send(ShapingNodes::kB4, 7001, text), 0);
  EXPECT_THAT(value_of(shaper.violations()), testing::ElementsAre(HasSubstr("of this node's memory")));
}

TEST(ShapingDevices, WhatOthersDoToThemIsAViolation) {
  const ShapingNodes nodes;
  Shaper shaper = nodes.shaper();
  check(shaper.prepare({queue(5, rate(1'000'000))}));
  const auto violations = [&] { return value_of(shaper.violations()); };
  EXPECT_THAT(violations(), testing::IsEmpty());

  nodes.a.tc("class change dev zq-egress classid 7a71:5 htb rate 2mbit");
  EXPECT_THAT(violations(), testing::Contains(HasSubstr("zq-egress: removed or changed: class")));
  nodes.a.tc("qdisc del dev zq-egress root");
  EXPECT_THAT(violations(), testing::Contains(HasSubstr("removed or changed: qdisc zq-egress htb")));
  nodes.a.ip("link set zq-egress down");
  EXPECT_THAT(violations(), testing::Contains("device zq-egress is down"));
  nodes.a.ip("link set zq-exit down");
  EXPECT_THAT(violations(), testing::Contains("device zq-exit is down"));
  nodes.a.ip("link del zq-exit");
  EXPECT_THAT(violations(), testing::IsSupersetOf({"device zq-egress went away", "device zq-exit went away"}));
  EXPECT_EQ(error_of(shaper.remove(0ms)), "") << "what is gone need not be removed";
}

TEST(ShapingDevices, OthersLoseNothingWhileQueuesComeAndGo) {
  const ShapingNodes nodes;
  nodes.put_stamp(kEgress, 5, kMarked);
  nodes.put_stamp(kIngress, 6, kMarked);
  std::atomic<bool> stop = false;
  std::uint64_t sent = 0;
  const UdpSocket a(nodes.a, ShapingNodes::kA4, 7001);
  const UdpSocket b(nodes.b, ShapingNodes::kB4, 7001);
  std::uint64_t received = 0;
  std::thread flood([&] {
    const SocketAddress to(ShapingNodes::kB4, 7001);
    while (!stop || sent < 20'000) {
      if (a.send(to, "x", 1) == 0) ++sent;
      if (sent % 64 == 0) received += b.drain();
    }
  });
  for (int round = 0; round < 10; ++round) {
    Shaper shaper = nodes.shaper();
    check(shaper.prepare({queue(5, rate(50'000'000)), queue(6, rate(50'000'000), kIngress)}));
    check(shaper.prepare({queue(7, rate(60'000'000))}));
    check(shaper.remove(1s));
  }
  stop = true;
  flood.join();
  EXPECT_TRUE(wait_until([&] { return (received += b.drain()) >= sent; }));
  EXPECT_EQ(received, sent);
  EXPECT_GE(sent, 20'000U);
}

TEST(ShapingDevices, AreWatchedByTheMonitor) {
  const ShapingNodes nodes;
  FilterMonitor monitor = nodes.a.run([&] { return value_of(FilterMonitor::open({nodes.uplink}, true)); });
  Shaper shaper = nodes.shaper();
  check(shaper.prepare({queue(5, rate(1'000'000))}));
  (void)value_of(monitor.relevant_change());
  EXPECT_THAT(monitor.violations(), testing::IsEmpty());
  nodes.a.ip("link set zq-egress down");
  EXPECT_TRUE(value_of(monitor.relevant_change()));
}

TEST(ShapingDevices, CapabilitiesSayWhatIsThere) {
  const auto capabilities = queue_capabilities();
  ASSERT_THAT(capabilities, testing::SizeIs(3));
  EXPECT_EQ(capabilities[0].name, "queues");
  EXPECT_TRUE(capabilities[0].present) << capabilities[0].text;
  EXPECT_EQ(capabilities[1].name, "htb");
  EXPECT_TRUE(capabilities[1].present) << capabilities[1].text;
  EXPECT_EQ(capabilities[2].name, "netem");
  // The same question asked with tc(8).
  const ShapingNodes nodes;
  const std::string command = fmt::format("tc -n {} qdisc add dev lo root netem delay 1ms 2>/dev/null", nodes.a.name());
  EXPECT_EQ(capabilities[2].present, std::system(command.c_str()) == 0) << capabilities[2].text;
}

}  // namespace
}  // namespace zq::test
