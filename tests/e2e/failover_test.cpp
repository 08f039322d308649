// Isolates the zone of a follower master in the calibration cluster, with each placement of the other two leaders.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

// With Mesos' leader in zone a, the experiment isolates zone b.
constexpr const char* kIsolatedMaster = "10.73.2.1";
constexpr const char* kSparedMaster = "10.73.3.1";

struct LeaderPlacement {
  std::string name;
  std::string scheduler, coordinator;  // the leaders' addresses
  std::string setting;                 // of the recipe
  RunVerdict verdict = RunVerdict::kPassed;
};

void PrintTo(const LeaderPlacement& placement, std::ostream* out) { *out << placement.name; }

class FollowerZone : public ::testing::TestWithParam<LeaderPlacement> {};

TEST_P(FollowerZone, PassesOnlyIfASchedulerTakesOver) {
  const LeaderPlacement& placement = GetParam();
  const Workspace work("tests/calibration/clusters/t2.toml");
  const auto command = work.run_command(
      "t2-c5-follower-zone",
      {"--set", "forgotten_replacement=off", "--set", placement.setting, "--set", "first_master=10.73.1.1", "--set",
       "first_scheduler=" + placement.scheduler, "--set", "first_coordinator=" + placement.coordinator});
  const auto done = run_to_end(command, std::chrono::seconds(420));
  SCOPED_TRACE(done.out + done.err);
  EXPECT_EQ(value_of(work.store().run(1)).verdict, placement.verdict);
  const auto verdicts = value_of(work.store().verdicts(1));
  const auto updates = std::ranges::find(verdicts, "updates-work", &Check::expectation);
  ASSERT_NE(updates, verdicts.end());
  EXPECT_EQ(updates->verdict,
            placement.verdict == RunVerdict::kPassed ? VerdictKind::kConfirmed : VerdictKind::kRefuted);
}

const std::vector<LeaderPlacement> kLeaderPlacements{
    {"NoLeader", kSparedMaster, kSparedMaster, "restart_delay=15"},
    {"SchedulerLeader", kIsolatedMaster, kSparedMaster, "restart_delay=15"},
    {"CoordinatorLeader", kSparedMaster, kIsolatedMaster, "restart_delay=15"},
    {"BothLeaders", kIsolatedMaster, kIsolatedMaster, "restart_delay=0.5"},
    {"NoSuccessor", kIsolatedMaster, kSparedMaster, "scheduler_defect=never-takes-over", RunVerdict::kFailed}};

INSTANTIATE_TEST_SUITE_P(With, FollowerZone, ::testing::ValuesIn(kLeaderPlacements),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace zq::e2e
