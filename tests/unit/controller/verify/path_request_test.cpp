// Requested impairments of a path, and the time when they are measured.
#include "agent/base/flow.h"
#include "tests/unit/controller/verify/measure_fixture.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

TEST_F(Measure, WhatIsRequestedIsThatOfTheFirstSegmentThatHoldsAProbe) {
  delay(milliseconds(50));
  EXPECT_TRUE(requested().impaired);
  EXPECT_DOUBLE_EQ(requested().delay_ms.low, 50);
  EXPECT_NE(requested().only, nullptr);
  FaultSegment drop;
  drop.window = {Nanos{0}, seconds(10)};
  drop.scope.protocol = IPPROTO_TCP;
  auto& segments = plan.schedules[0].entries[0].segments;
  segments.insert(segments.begin(), drop);
  EXPECT_FALSE(requested().cut);  // probes are no TCP
  segments.front().scope.protocol = IPPROTO_UDP;
  EXPECT_TRUE(requested().cut);
  segments.front().scope.destination_ports = {{53, 53}};
  EXPECT_FALSE(requested().cut);
  segments.front().scope.destination_ports = {{5000, 6000}};
  EXPECT_TRUE(requested().cut);
}

TEST_F(Measure, WhatReceiversDoToPacketsToManyIsNotRequestedOfProbes) {
  add(1, Direction::kIngress, Treatment::kDrop, {Nanos{0}, seconds(10)});
  EXPECT_TRUE(requested().cut);
  plan.schedules[1].entries.back().segments.back().to_many = true;
  EXPECT_FALSE(requested().cut);
}

TEST_F(Measure, AttemptsToConnectAreTcpWithAPortOnEachSide) {
  add(0, Direction::kEgress, Treatment::kDrop, {Nanos{0}, seconds(10)});
  Scope& scope = plan.schedules[0].entries[0].segments[0].scope;
  const auto is_cut = [&] {
    const ProbeFlow flow{.from = 0, .to = 1, .port = 5432, .tcp = true, .source_port = kPort};
    return requested_both_ways(plan, flow, Nanos{0}, seconds(10)).cut;
  };
  EXPECT_TRUE(is_cut());
  scope.protocol = IPPROTO_UDP;
  EXPECT_FALSE(is_cut());
  scope = Scope();
  scope.destination_ports = {{5432, 5432}};
  EXPECT_TRUE(is_cut());
  scope = Scope();
  scope.source_ports = {{5432, 5432}};
  EXPECT_FALSE(is_cut()) << "that is the way back";
  scope = Scope();
  scope.ports = {{kPort, kPort}};
  EXPECT_TRUE(is_cut());
  plan.schedules[0].entries[0].direction = Direction::kIngress;
  scope = Scope();
  scope.source_ports = {{5432, 5432}};
  EXPECT_TRUE(is_cut());
}

TEST_F(Measure, ACutAtEitherEndIsACutAndOneOfAPartOfTheTimeIsNeither) {
  add(1, Direction::kIngress, Treatment::kDrop, {Nanos{0}, seconds(5)});
  EXPECT_TRUE(requested(Nanos{0}, seconds(5)).cut);
  EXPECT_FALSE(requested().cut);
  EXPECT_TRUE(requested().mixed);
  EXPECT_FALSE(requested(seconds(5), seconds(10)).mixed);
}

TEST_F(Measure, TheEffectOfAHookOnItsNodesPathsIsUnknown) {
  plan.processes = {{.verb = ProcessVerb::kKill,
                     .nodes = {1},
                     .system = {},
                     .hook = "power",
                     .at = seconds(2),
                     .undo_at = seconds(5)}};
  EXPECT_TRUE(requested().mixed);
  EXPECT_FALSE(requested(seconds(5), seconds(10)).mixed);
  EXPECT_FALSE(requested(Nanos{0}, seconds(2)).mixed);
  plan.processes[0].nodes = {7};
  EXPECT_FALSE(requested().mixed) << "a hook on another node";
}

TEST_F(Measure, AGrayFailureCutsTheConnectionsThatItTakesAndNoOthers) {
  Impairment gray;
  gray.gray = 0.5;
  gray.delay = milliseconds(50);
  FaultSegment& segment = impair(gray);
  EXPECT_TRUE(requested().mixed) << "the flow number of a TCP connection is unknown";
  EXPECT_EQ(requested().only, nullptr);
  ProbeFlow flow{.from = 0, .to = 1, .port = kPort, .number = 0};
  const auto requested_of_flow = [&] { return requested_of(plan, flow, Nanos{0}, seconds(10)); };
  EXPECT_TRUE(requested_of_flow().cut);
  EXPECT_FALSE(requested_of_flow().mixed);
  flow.number = 0xffffffffU;
  EXPECT_FALSE(requested_of_flow().cut);
  EXPECT_DOUBLE_EQ(requested_of_flow().delay_ms.low, 50);
  EXPECT_DOUBLE_EQ(requested_of_flow().loss.high, 0);
  segment.period = seconds(1);
  segment.on = milliseconds(300);
  flow.number = 0;
  EXPECT_FALSE(requested_of_flow().cut);
  EXPECT_DOUBLE_EQ(requested_of_flow().flapping, 0.3);
}

TEST_F(Measure, ProbesAreConnectionsThatAGrayFailureMayTake) {
  Impairment gray;
  gray.gray = 0.5;
  impair(gray);
  PathStage stage{.name = "during:slow",
                  .window = PathStage::Inside{.from = mono_from_ns(0),
                                              .until = mono_from_ns(10'000'000'000),
                                              .from_t = Nanos{0},
                                              .until_t = seconds(10)},
                  .port = kPort,
                  .probe_rate = 50};
  const PathSnapshot first = snapshot({}), last = snapshot({.sent = 400, .received = 400});
  EXPECT_THAT(measure_paths(stage, cluster, plan, first, last).records, SizeIs(1))
      << "only the way back, of which nothing is asked";
  const Flow probes{{*cluster.nodes[0].host(true), kPort}, {*cluster.nodes[1].host(true), kPort}, IPPROTO_UDP};
  int cut = 0;
  constexpr int kSeeds = 20;
  for (std::uint32_t seed = 0; seed < kSeeds; ++seed) {
    stage.flow_seed = seed;
    const auto measured = measure_paths(stage, cluster, plan, first, last);
    ASSERT_THAT(measured.records, SizeIs(2));
    EXPECT_EQ(measured.records[0].expected_cut, is_gray(flow_number(probes, seed), 0.5));
    if (measured.records[0].expected_cut) ++cut;
  }
  EXPECT_GT(cut, 0);
  EXPECT_LT(cut, kSeeds);
}

TEST_F(Measure, AGrayFailureIsSeededSoThatProbesProveIt) {
  const auto seed_of = [&](int run) { return choose_flow_seed(cluster, plan, fmt::format("run-{}", run), kPort); };
  EXPECT_NE(seed_of(1), seed_of(2));
  Impairment gray;
  gray.gray = 0.02;
  impair(gray);
  const Flow probes{{*cluster.nodes[0].host(true), kPort}, {*cluster.nodes[1].host(true), kPort}, IPPROTO_UDP};
  for (int run = 0; run < 20; ++run) {
    EXPECT_TRUE(is_gray(flow_number(probes, seed_of(run)), gray.gray)) << run;
  }
}

TEST_F(Measure, AProbeIsInTheFirstNetwork) {
  FaultSegment& drop = add(0, Direction::kEgress, Treatment::kDrop, {Nanos{0}, seconds(10)});
  drop.scope.network = 2;
  EXPECT_FALSE(requested().cut);
  drop.scope.network = 1;
  EXPECT_TRUE(requested().cut);
}

TEST_F(Measure, RampsAreRangesAndFlappingIsAShareOfTheTime) {
  Impairment slow;
  slow.delay = milliseconds(10);
  impair(slow, {Nanos{0}, seconds(5)});
  slow.delay = milliseconds(110);
  impair(slow, {seconds(5), seconds(10)});
  EXPECT_DOUBLE_EQ(requested().delay_ms.low, 10);
  EXPECT_DOUBLE_EQ(requested().delay_ms.high, 110);
  EXPECT_DOUBLE_EQ(requested().mean_delay_ms, 60);
  EXPECT_EQ(requested().only, nullptr);
  plan.schedules[0].entries.clear();
  FaultSegment& drop = add(0, Direction::kEgress, Treatment::kDrop, {Nanos{0}, seconds(10)});
  drop.period = seconds(1);
  drop.on = milliseconds(250);
  EXPECT_FALSE(requested().cut);
  EXPECT_DOUBLE_EQ(requested().loss.low, 0.25);
  EXPECT_TRUE(requested(Nanos{0}, milliseconds(500)).mixed);  // not one period
}

TEST_F(Measure, StepsOfARampAreMeasuredApartWhereTheyAreLongEnough) {
  Impairment slow;
  slow.delay = milliseconds(500);
  impair(slow, {Nanos{0}, seconds(5)});
  slow.delay = milliseconds(100);
  impair(slow, {seconds(5), seconds(10)});
  const auto windows = measure_windows(plan, plan.phases[1]);
  ASSERT_THAT(windows, SizeIs(2));
  EXPECT_EQ(windows[0].stage, "during:slow 1 of 2");
  EXPECT_EQ(windows[0].from, Nanos{milliseconds(800)});
  EXPECT_EQ(windows[1].from, seconds(5) + milliseconds(800));  // what the first step holds
  EXPECT_EQ(windows[1].until, seconds(10) - milliseconds(600));
}

TEST_F(Measure, APhaseOfManyShortStepsIsMeasuredAsAWhole) {
  for (int i = 0; i < 10; ++i) {
    Impairment slow;
    slow.delay = milliseconds(10 * (i + 1));
    impair(slow, {seconds(i), seconds(i + 1)});
  }
  const auto windows = measure_windows(plan, plan.phases[1]);
  ASSERT_THAT(windows, SizeIs(1));
  EXPECT_EQ(windows[0].stage, "during:slow");
  EXPECT_EQ(windows[0].begin, Nanos{0});
  EXPECT_EQ(windows[0].end, Nanos{seconds(10)});
}

}  // namespace
}  // namespace zq
