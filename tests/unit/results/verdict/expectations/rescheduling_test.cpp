// An app has one instance in zone a and two in zone b, which is isolated from 10 to 700.
#include "results/store/recorded_run.h"
#include "results/verdict/workloads/app_verdict.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

class ForgottenReplacement : public testing::Test {
 protected:
  ForgottenReplacement() {
    around_.phases = {{"baseline", at(0), at(10)}, {"partition", at(10), at(700)}};
    around_.variables = {{"replicas", 3}, {"reschedule_new_leader_max", 635}, {"launch_max", 35}};
  }

  void list(const char* zone, const char* state, const Points& points) {
    all_.push_back(
        series("app.instances",
               {{"app", "web"}, {"seen_by", "m1"}, {"source", "scheduler"}, {"zone", zone}, {"state", state}}, points));
  }

  // The scheduler learns of the loss at `noticed`, and the last replacement runs at 400.
  void lose(double noticed, const Points& queue = {{0, 0}}) {
    const Points running{{0, 1}, {noticed, 2}, {400, 3}};
    all_ = {instance("1", "a1", running), series("app.waiting", {{"app", "web"}, {"seen_by", "m1"}}, queue)};
    list("a", "running", running);
    list("b", "running", {{0, 2}, {noticed, 0}});
  }

  [[nodiscard]] Verdict judged() const {
    return judge(eventually("sum(app.answers{zone!=cut}) >= replicas", "reschedule_new_leader_max"), all_, around_);
  }

  JudgeContext around_ = context();
  std::vector<Series> all_;
};

TEST_F(ForgottenReplacement, FailsWithinTheReconciliationInterval) {
  lose(120);
  EXPECT_EQ(judged().code, VerdictCode::kLate);
  EXPECT_EQ(judged().bound, 110 + 35);
  around_.phases[1].from = at(200);
  EXPECT_EQ(judged().code, VerdictCode::kLate) << "it was forgotten in an earlier phase";
}

TEST_F(ForgottenReplacement, PassesWithAScaleIntervalOf20Seconds) {
  lose(380);
  EXPECT_EQ(judged().code, VerdictCode::kHeld);
}

TEST_F(ForgottenReplacement, NeedsAQueueThatWasSeenToLackIt) {
  lose(120, {{0, 0}, {121, 1}, {400, 0}});
  EXPECT_EQ(judged().code, VerdictCode::kHeld);
  lose(120, {{0, std::nullopt}});
  EXPECT_EQ(judged().code, VerdictCode::kHeld);
}

TEST_F(ForgottenReplacement, IsDueOnceTheUnreachableInstanceIsInactive) {
  lose(120);
  list("b", "unreachable", {{120, 2}});
  EXPECT_EQ(judged().code, VerdictCode::kHeld);
  list("b", "unreachable_inactive", {{0, 0}, {200, 2}});
  EXPECT_EQ(judged().code, VerdictCode::kLate);
  EXPECT_EQ(judged().bound, 190 + 35);
}

TEST_F(ForgottenReplacement, IsNotExcusedByALostNode) {
  around_.lost_nodes = {"c1"};
  lose(120);
  EXPECT_EQ(judged().code, VerdictCode::kLate);
  all_.push_back(instance("2", "c1", {{0, 0}}, 100));
  EXPECT_EQ(judged().code, VerdictCode::kNoData);
}

TEST_F(ForgottenReplacement, FailsAWorkloadToo) {
  RecordedRun recorded;
  recorded.run.variables = around_.variables;
  recorded.run.fault_mono_ns = to_ns(at(10));
  recorded.phases.emplace_back().until_mono_ns = to_ns(at(700));
  recorded.plan.faults = {{.kind = "partition", .phase = "", .until_ns = from_seconds(690).count(), .lost = {"b1"}}};
  recorded.plan.apps = {{.name = "web", .replace_within = from_seconds(635)}};
  const auto outcome = [&](double noticed) {
    lose(noticed);
    recorded.series = all_;
    recorded.series.push_back(series("app.desired", {{"app", "web"}, {"seen_by", "m1"}}, {{0, 3}}));
    recorded.series.push_back(
        series("app.ready", {{"app", "web"}, {"seen_by", "m1"}, {"node", "a1"}}, {{0, 3}, {11, 2}, {400, 3}}));
    return judge_apps(recorded).at(0).stages.at(0).outcome;
  };
  EXPECT_EQ(outcome(120), AppOutcome::kNotReplaced);
  EXPECT_EQ(outcome(380), AppOutcome::kMet);
}

}  // namespace
}  // namespace zq::test
