#include "controller/plan/shortening.h"

#include <gmock/gmock.h>

#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)

Plan made(std::vector<Phase> phases) {
  const auto plan = plan_of(three_zones(), experiment(std::move(phases)));
  if (!plan) ADD_FAILURE() << plan.error().message;
  return plan.value_or(Plan{});
}

Fault cut() { return fault(FaultKind::kPartition, "zone:b", "!zone:b"); }

TEST(Shortening, EndsWhatLastsToThePhasesEndAndNothingElse) {
  Plan plan = made({phase("first", "30s", {fault(FaultKind::kPartition, "zone:a", "zone:c")}),
                    phase("last", "60s", {cut(), fault(ProcessVerb::kKill, "node:c2")})});
  ASSERT_TRUE(can_end_early(plan, 31_sec));
  end_faults_at(plan, 50_sec);
  for (const FaultSegment* const segment : plan.segments()) {
    const bool first = segment->window.from == 0_sec;
    EXPECT_EQ(segment->window.until, first ? 30_sec : 50_sec);
  }
  EXPECT_EQ(plan.processes.at(0).undo_at, 50_sec);
  EXPECT_EQ(plan.phases[2].until, 50_sec);
  EXPECT_EQ(plan.phases[3].from, 50_sec);
  EXPECT_EQ(plan.phases[3].until, 70_sec);
}

TEST(Shortening, NotBeforeEverythingHasBegun) {
  Fault later = cut();
  later.after = 10_sec;
  Fault shorter = cut();
  shorter.lasts = 10_sec;
  const Fault kill = fault(ProcessVerb::kKill, "node:c2", {}, 10_sec);
  for (const Fault& variant : {later, shorter, kill}) {
    const Plan plan = made({phase("last", "60s", {variant})});
    EXPECT_FALSE(can_end_early(plan, 9_sec));
    EXPECT_TRUE(can_end_early(plan, 11_sec));
  }
  EXPECT_FALSE(can_end_early(made({phase("first", "30s"), phase("last", "60s")}), 29_sec));
}

TEST(Shortening, WhatIsMeasuredByNumbersTakesItsTime) {
  Fault delay = fault(FaultKind::kImpair, "zone:a", "zone:b");
  delay.impairments.emplace_back().delay = 1_sec;
  Fault flaps = cut();
  flaps.period = 10_sec;
  flaps.on = 5_sec;
  Fault some = cut();
  some.scope.ports = {{80, 80}};
  for (const Fault& variant : {delay, flaps, some}) {
    EXPECT_FALSE(can_end_early(made({phase("last", "60s", {variant})}), 30_sec));
    EXPECT_EQ(can_end_early(made({phase("last", "60s", {variant})}), 30_sec, /*with_impairments=*/true),
              variant.kind == FaultKind::kImpair);
  }
}

}  // namespace
}  // namespace zq
