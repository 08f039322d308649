// The delay line under load: it counts what it loses, and stays exact while others want the CPUs. How much
// it carries is measured by scripts/bench.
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
  nodes.start({line_class(1, delayed(10ms))});
  const SmallPackets got = send_small_packets(nodes.a, from(), nodes.b, to());
  EXPECT_EQ(got.sent, 150'000U);
  const std::uint64_t counted = got.received + nodes.line->stats().overflowed;
  EXPECT_GE(counted, got.sent);
  // On a new link the node's kernel looks for neighbours and routers, and joins groups. That may overflow, too.
  constexpr std::uint64_t kOfTheKernel = 10;
  EXPECT_LE(counted, got.sent + kOfTheKernel);
}

std::string family_name(const ::testing::TestParamInfo<bool>& v6) {
  return v6.param ? "IPv6" : "IPv4";
}
INSTANTIATE_TEST_SUITE_P(Families, DelayLineCapacity, ::testing::Bool(), family_name);
INSTANTIATE_TEST_SUITE_P(Families, TimedDelayLineCapacity, ::testing::Bool(), family_name);

}  // namespace
}  // namespace zq::test
