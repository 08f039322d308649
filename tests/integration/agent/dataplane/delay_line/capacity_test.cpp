// Tests that the delay line counts its losses under load and stays accurate while other processes compete for the CPUs.
// scripts/bench measures its throughput.
#include "tests/integration/agent/dataplane/delay_line/busy.h"
#include "tests/integration/agent/dataplane/delay_line/line_nodes.h"
#include "tests/integration/agent/dataplane/delay_line/one_way.h"
#include "tests/integration/agent/dataplane/delay_line/small_packets.h"

namespace zq::test {
namespace {

class DelayLineCapacity : public ::testing::TestWithParam<bool> {
 protected:
  [[nodiscard]] const char* from() const { return GetParam() ? LineNodes::kA6 : LineNodes::kA4; }
  [[nodiscard]] const char* to() const { return GetParam() ? LineNodes::kB6 : LineNodes::kB4; }
  LineNodes nodes;
};
class TimedDelayLineCapacity : public DelayLineCapacity {};

TEST_P(TimedDelayLineCapacity, StaysExactWhileSixProcessesCompete) {
  const double floor = measure_one_way(nodes.a, from(), nodes.b, to()).median();
  nodes.start({line_class(1, delayed(50ms))});
  const BusyProcesses busy(6);
  OneWayPlan plan;
  plan.packets = 2000;
  plan.interval = 1ms;
  const OneWay got = measure_one_way(nodes.a, from(), nodes.b, to(), plan);
  EXPECT_EQ(got.lost(), 0U);
  EXPECT_GE(got.quantile(0), 50);
  const double median = got.median() - floor - 50;
  const double late = got.quantile(0.99) - floor - 50;
  EXPECT_LE(median, 0.3);
  EXPECT_LE(late, 2.0);
  RecordProperty("median_error_us", static_cast<int>(median * 1e3));
  RecordProperty("p99_error_us", static_cast<int>(late * 1e3));
}

// The number of packets that it carries depends on the machine: scripts/bench measures that.
TEST_P(DelayLineCapacity, LosesNoneOfManySmallPacketsUncounted) {
  // On a new link the kernel looks for neighbours and routers, and joins groups. With the line's mark those packets
  // go past it, and so cannot be among those that overflow.
  shell(
      fmt::format("ip netns exec {} nft 'table ip6 own {{ chain out {{ type filter hook output priority 0; "
                  "meta l4proto ipv6-icmp meta mark set {}; }}; }}'",
                  nodes.a.name(), ZQ_LINE_MARK));
  nodes.start({line_class(1, delayed(10ms))});
  const SmallPackets got = send_small_packets(nodes.a, from(), nodes.b, to());
  EXPECT_EQ(got.sent, 150'000U);
  EXPECT_EQ(got.received + nodes.line->stats().overflowed, got.sent);
}

std::string family_name(const ::testing::TestParamInfo<bool>& v6) { return v6.param ? "IPv6" : "IPv4"; }
INSTANTIATE_TEST_SUITE_P(Families, DelayLineCapacity, ::testing::Bool(), family_name);
INSTANTIATE_TEST_SUITE_P(Families, TimedDelayLineCapacity, ::testing::Bool(), family_name);

}  // namespace
}  // namespace zq::test
