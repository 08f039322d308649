#include <gtest/gtest.h>

#include "results/report/services/app_summary.h"
#include "results/store/recorded_run.h"
#include "tests/unit/results/verdict/workloads/ready_pods.h"

namespace zq::test::readiness {
namespace {

// Node b1 is lost for 60 s. The scheduler never notices, and keeps calling the pod there ready.
class Readiness : public testing::Test {
 protected:
  AppStage judged(std::vector<Series> others) const {
    others.push_back(on_b1_);
    others.push_back(desired_);
    return judge_app_stage(app_, stage_, shop_time(0), others);
  }
  std::string_view outcome(std::vector<Series> others) const { return to_string(judged(std::move(others)).outcome); }

  PlannedApp app_ = planned_workload("cart");
  ServiceStage stage_{.from = shop_time(0), .until = shop_time(60), .has_fault = true, .lost = {"b1"}};
  Series on_b1_ = pods_ready_on("b1", 1), desired_ = app_series(signals::kAppDesired, {}, 3);
};

TEST_F(Readiness, OnlyItsOwnPodsOnSurvivingNodesCount) {
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "met");
  const AppStage alone = judged({app_series(signals::kAppReady, {{"app", "front"}, {"node", "a1"}}, 1)});
  EXPECT_EQ(alone.outcome, AppOutcome::kDown);
  EXPECT_EQ(to_seconds(alone.outage), 60);
  EXPECT_EQ(alone.missed_at, shop_time(30));
  EXPECT_EQ(alone.lost, alone.before);
}

TEST_F(Readiness, AnOutageMustEndInTimeAndNotReturn) {
  const AppStage brief = judged({pods_ready_on("a1", 1, {{5, 0}, {29, 1}})});
  EXPECT_EQ(brief.outcome, AppOutcome::kMet);
  EXPECT_EQ(to_seconds(brief.outage), 24);
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{5, 0}, {31, 1}})}), "down");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{40, 0}, {41, 1}})}), "down");
}

TEST_F(Readiness, AFaultThatEndsDuringAnEarlyOutageDecidesNothing) {
  stage_.until = shop_time(20);
  EXPECT_EQ(outcome({}), "not-due");
}

TEST_F(Readiness, APassNeedsDataAfterTheTimeToRecover) {
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{1, std::nullopt}, {20, 1}})}), "met");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{40, std::nullopt}, {45, 1}})}), "not-observed");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{-8, std::nullopt}, {1, 1}})}), "not-observed");
  Series silent = pods_ready_on("a1", 1);
  silent.segments.back().last = shop_time(50);
  EXPECT_EQ(outcome({silent}), "not-observed");
  stage_.lost.insert("api");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "not-observed");
}

class ReadinessOfDuties : public Readiness {
 protected:
  static Series behind(const char* service, const char* node, double value, const AppChanges& changes = {}) {
    return app_series(signals::kAppReady, {{"service", service}, {"node", node}}, value, changes);
  }
  static Series leads(const char* node, double value, const AppChanges& changes = {}) {
    return app_series(signals::kAppLease, {{"lease", "manager"}, {"node", node}}, value, changes);
  }
};

TEST_F(ReadinessOfDuties, OnlyAPromotionExcusesAnEmptyService) {
  const Series replica = pods_ready_on("a1", 1), old_primary = behind("rw", "b1", 1);
  const Series leaves = behind("ro", "a1", 1, {{20, 0}});
  const AppStage promoted = judged({replica, old_primary, leaves, behind("rw", "a1", 0, {{22, 1}})});
  EXPECT_EQ(promoted.outcome, AppOutcome::kMet);
  EXPECT_TRUE(promoted.duties.at({"ro"}).is_vacated);
  EXPECT_EQ(to_seconds(promoted.duties.at({"rw"}).outage), 22);

  const AppStage stuck = judged({replica, old_primary, behind("ro", "a1", 1)});
  EXPECT_EQ(stuck.outcome, AppOutcome::kDown);
  EXPECT_TRUE(stuck.duties.at({"rw"}).is_down);
  EXPECT_FALSE(stuck.duties.at({"ro"}).is_down);
  EXPECT_EQ(outcome({replica, behind("rw", "a1", 1), leaves}), "down") << "nothing was promoted";
  EXPECT_EQ(outcome({replica, behind("rw", "a1", 1), behind("ro", "b1", 1)}), "down") << "the fault has emptied it";
}

TEST_F(ReadinessOfDuties, ASurvivorMustTakeOverALease) {
  const Series standby = pods_ready_on("a1", 1);
  EXPECT_EQ(outcome({standby, leads("b1", 1, {{15, 0}}), leads("a1", 0, {{18, 1}})}), "met");
  EXPECT_EQ(judged({standby, leads("b1", 1), leads("a1", 0)}).empty_lease, "manager");
  EXPECT_EQ(outcome({standby, leads("a1", 1, {{15, 0}})}), "down") << "the leader has stopped working";
}

TEST_F(ReadinessOfDuties, AReplacementHasNotFailedWithinItsStartupProbe) {
  app_.replace_within = std::chrono::seconds(35);
  const auto starting = [](const AppChanges& changes) {
    return app_series(signals::kAppStarting, {{"node", "a1"}}, 0, changes);
  };
  EXPECT_EQ(outcome({pods_ready_on("a1", 2, {{50, 3}}), starting({{30, 1}, {50, 0}})}), "met");
  EXPECT_EQ(outcome({pods_ready_on("a1", 2), starting({{30, 1}})}), "not-due");
  EXPECT_EQ(outcome({pods_ready_on("a1", 2), starting({{30, 1}, {50, 0}})}), "not-replaced");
  EXPECT_EQ(outcome({pods_ready_on("a1", 2), starting({{45, 1}})}), "not-replaced") << "it was created too late";
  EXPECT_EQ(outcome({pods_ready_on("a1", 0), starting({{20, 1}})}), "down") << "its clients cannot wait";
}

// The leader, which alone reports on a group, is lost with b1.
class ReadinessInGroup : public Readiness {
 protected:
  ReadinessInGroup() {
    app_.kind = AppOwner::kGroupApp;
    stage_.lost.insert("api");
  }
  // `before` and `after` are the ready instances on a1.
  std::string_view with_new_leader(double second, double before, double after, double restarts = 0) const {
    const auto reported = [&](const char* signal, const char* node, std::optional<double> value) {
      return app_series(signal, {{"node", node}, {"seen_by", "m2"}}, 0, {{second, value}});
    };
    std::vector<Series> all{reported(signals::kAppReady, "a1", after), reported(signals::kAppReady, "b1", std::nullopt),
                            reported(signals::kAppDesired, "", 3), reported(signals::kAppRestarts, "a1", restarts)};
    for (Series& series : all) series.segments.erase(series.segments.begin());
    all.push_back(pods_ready_on("a1", before));
    return outcome(all);
  }
  // Judges a recorded run in which only b1 is lost.
  std::string_view in_run(std::vector<Series> all) const {
    RecordedRun recorded;
    recorded.run.fault_mono_ns = to_ns(stage_.from);
    recorded.run.variables = {{"unreachable_max", 10}, {"unreachable_new_leader_max", 25}};
    recorded.plan.apps.push_back(app_);
    recorded.plan.faults.push_back({.kind = "partition", .phase = "fault", .until_ns = 60'000'000'000, .lost = {"b1"}});
    recorded.phases.push_back({"recovery", 0, 0, to_ns(stage_.until), to_ns(shop_time(90))});
    recorded.series = std::move(all);
    return to_string(judge_apps(recorded).at(0).stages.at(0).outcome);
  }
};

TEST_F(ReadinessInGroup, AnElectionIsAnOrdinaryCase) {
  EXPECT_EQ(with_new_leader(15, 1, 1), "met");
  EXPECT_EQ(with_new_leader(40, 1, 1), "met");
  EXPECT_EQ(with_new_leader(40, 0, 0), "down");
}

TEST_F(ReadinessInGroup, OnlyInstancesThatOutlastAGapExcuseIt) {
  EXPECT_EQ(with_new_leader(40, 0, 1), "not-observed") << "the replacement may have been late";
  EXPECT_EQ(with_new_leader(40, 2, 2, /*restarts=*/2), "restarted");
  EXPECT_EQ(with_new_leader(50, 1, 1), "not-observed") << "the new leader may only repeat what was stored";
}

TEST_F(ReadinessInGroup, HealthIsUnknownInAGap) {
  app_.has_health_check = true;
  EXPECT_EQ(with_new_leader(25, 1, 1), "met");
  EXPECT_EQ(with_new_leader(40, 1, 1), "not-observed");
}

TEST_F(ReadinessInGroup, AnInstanceIsBackOnlyIfItsNodeRunsIt) {
  stage_ = {.from = shop_time(60), .until = shop_time(120)};
  const auto with_report = [&](const AppChanges& node, const AppChanges& task, double before = 1) {
    return outcome({pods_ready_on("a1", 2),
                    app_series(signals::kAppAnswers, {{"node", "b1"}, {"instance", ""}}, 0, node),
                    app_series(signals::kAppAnswers, {{"node", "b1"}, {"instance", "1"}}, before, task)});
  };
  const AppChanges silent{{1, std::nullopt}};
  EXPECT_EQ(with_report({}, {{1, 0}, {90, 1}}), "met");
  EXPECT_EQ(with_report({}, {{1, 0}}), "not-restored");
  EXPECT_EQ(with_report(silent, silent), "not-observed");
  EXPECT_EQ(with_report({}, {}, 0), "met") << "a node that never listed the app contradicts nothing";
}

TEST_F(ReadinessInGroup, ReplacementsAreDueLaterByTheTimeWithoutALeader) {
  app_.replace_within = std::chrono::seconds(35);
  EXPECT_EQ(with_new_leader(20, 1, 1), "not-replaced");
  EXPECT_EQ(with_new_leader(30, 1, 1), "not-due");
  EXPECT_EQ(with_new_leader(40, 1, 2), "met");
}

TEST_F(ReadinessInGroup, ReplacementsAreDueLaterOnlyIfTheLeadingMasterChanges) {
  app_.replace_within = std::chrono::seconds(35);
  const auto with_leader = [&](const char* node, const AppChanges& changes, double replaced_at = 45) {
    return in_run({desired_, on_b1_, pods_ready_on("a1", 2, {{replaced_at, 3}}),
                   app_series(signals::kMasterLeads, Labels{{"node", node}}, 1, changes)});
  };
  EXPECT_EQ(with_leader("b1", {}), "met");
  EXPECT_EQ(with_leader("m1", {{5, 0}}), "met");
  EXPECT_EQ(with_leader("m1", {{5, 0}}, 52), "not-replaced");
  EXPECT_EQ(with_leader("m1", {{5, std::nullopt}, {6, 1}}), "not-replaced");
  EXPECT_EQ(with_leader("m1", {{40, 0}}), "not-replaced") << "they were overdue by then";
}

TEST_F(ReadinessInGroup, ADeletionIsNoFailureAndUndoesNone) {
  const auto deleted_at = [&](double second) {
    return in_run({on_b1_, pods_ready_on("a1", 2, {{38, 0}}), app_series(signals::kAppDesired, {}, 3, {{second, 0}})});
  };
  EXPECT_EQ(deleted_at(39), "not-observed");
  EXPECT_EQ(deleted_at(50), "down");
}

TEST_F(ReadinessInGroup, AnExemptionFromReplacementsIsNoted) {
  std::vector<AppSummary> apps(2);
  apps[0].result.app = apps[1].result.app = app_;
  apps[0].result.app.is_replaced = true;
  const std::size_t usual = app_caveats(apps).size();
  apps[0].result.app.replace_within = std::chrono::seconds(35);
  EXPECT_EQ(app_caveats(apps).size(), usual + 1);
}

TEST_F(Readiness, APodOnAnUnknownNodeMayBeInTheLostZone) {
  EXPECT_EQ(outcome({pods_ready_on("", 1)}), "not-observed");
  EXPECT_EQ(outcome({pods_ready_on("", 1), pods_ready_on("a1", 1)}), "met");
  app_.replace_within = std::chrono::seconds(50);
  EXPECT_EQ(outcome({pods_ready_on("", 1, {{45, 0}}), pods_ready_on("a1", 0, {{45, 2}})}), "not-observed");
}

TEST_F(Readiness, AWorkloadThatWasBrokenBeforeHasNotSurvived) {
  on_b1_ = pods_ready_on("b1", 0);
  EXPECT_EQ(outcome({pods_ready_on("a1", 0, {{1, 1}})}), "broken-before");
  app_.no_requests = NoRequests::kUnanswered;
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "broken-before");
}

TEST_F(Readiness, ReadyPodsDoNotSufficeIfClientPodsCouldShowMore) {
  app_.no_requests = NoRequests::kNeedsClientPods;
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "closed");
  EXPECT_EQ(outcome({}), "down");
  app_.has_own_requests = true;
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "met");
}

TEST_F(Readiness, EachServiceNeedsAnEndpoint) {
  const auto primary_on = [](const char* node, double before, const AppChanges& changes) {
    return app_series(signals::kAppReady, {{"node", node}, {"service", "primary"}}, before, changes);
  };
  const AppStage stuck = judged({pods_ready_on("a1", 1), primary_on("b1", 1, {})});
  EXPECT_EQ(stuck.outcome, AppOutcome::kDown);
  EXPECT_EQ(stuck.empty_balancer, "primary");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1), primary_on("b1", 1, {}), primary_on("a1", 0, {{20, 1}})}), "met");
}

TEST_F(Readiness, ReadyPodsShowNothingIfAServiceKeepsLostOnes) {
  const auto endpoint_on = [](const char* node) {
    return app_series(signals::kAppReady, {{"node", node}, {"service", "all"}}, 1);
  };
  app_.stale_balancers = {"all"};
  EXPECT_EQ(outcome({pods_ready_on("a1", 1), endpoint_on("a1")}), "met");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1), endpoint_on("a1"), endpoint_on("b1")}), "stale-endpoint");
}

TEST_F(Readiness, ALikelyQuorumNeedsAMajorityOrRealRequests) {
  app_.needs_majority = true;
  EXPECT_EQ(outcome({pods_ready_on("a1", 2)}), "met");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "no-majority");
  app_.has_own_requests = true;
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "met");
}

TEST_F(Readiness, TheTimeForReplacementsDoesNotExtendThatForAMajority) {
  app_.needs_majority = true;
  app_.replace_within = std::chrono::seconds(50);
  on_b1_ = pods_ready_on("b1", 2);
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{20, 2}, {45, 3}})}), "met");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1, {{45, 3}})}), "no-majority");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1)}), "not-replaced");
}

TEST_F(Readiness, AStandInCoversItsLossButNotItsBeingBroken) {
  app_.stand_ins = {"twin"};
  const Series twin = app_series(signals::kAppReady, {{"app", "twin"}, {"node", "a1"}}, 1);
  EXPECT_EQ(outcome({twin}), "met");
  on_b1_ = pods_ready_on("b1", 0);
  EXPECT_EQ(outcome({twin}), "broken-before");
}

TEST_F(Readiness, ADaemonIsNeededOnEachSurvivingNode) {
  const std::vector<Series> degraded{pods_ready_on("a1", 1), pods_ready_on("c1", 1, {{9, 0}})};
  EXPECT_EQ(outcome(degraded), "met");
  app_.is_per_node = true;
  EXPECT_EQ(outcome(degraded), "down");
  EXPECT_EQ(outcome({pods_ready_on("a1", 1), pods_ready_on("c1", 1)}), "met");
}

TEST_F(Readiness, SurvivingPodsMustStopRestarting) {
  const auto with_restart = [&](const char* node, double second) {
    return outcome({pods_ready_on("a1", 1), app_series(signals::kAppRestarts, {{"node", node}}, 4, {{second, 5}})});
  };
  stage_.until = shop_time(80);
  EXPECT_EQ(with_restart("a1", 40), "unsettled") << "one of three pods was never ready";
  on_b1_ = pods_ready_on("b1", 2);
  EXPECT_EQ(with_restart("a1", 10), "met");
  EXPECT_EQ(with_restart("a1", 25), "unsettled");
  EXPECT_EQ(with_restart("a1", 40), "restarted");
  EXPECT_EQ(with_restart("b1", 40), "met");
}

TEST_F(Readiness, ReplacementsAreDueUnlessItIsScaledDown) {
  app_.replace_within = std::chrono::seconds(45);
  EXPECT_EQ(outcome({pods_ready_on("a1", 2, {{44, 3}})}), "met");
  const AppStage pending = judged({pods_ready_on("a1", 2), app_series(signals::kAppWaiting, {}, 0, {{40, 1}})});
  EXPECT_EQ(pending.outcome, AppOutcome::kNotReplaced);
  EXPECT_EQ(pending.waiting, 1U);
  desired_ = app_series(signals::kAppDesired, {}, 3, {{20, 2}});
  EXPECT_EQ(outcome({pods_ready_on("a1", 2)}), "met");
}

TEST_F(Readiness, AllPodsMustReturnAfterTheHeal) {
  stage_ = {.from = shop_time(60), .until = shop_time(120)};
  EXPECT_EQ(outcome({pods_ready_on("a1", 2, {{9, 1}, {99, 2}})}), "met");
  EXPECT_EQ(outcome({pods_ready_on("a1", 2, {{9, 1}})}), "not-restored");
}

TEST_F(Readiness, ARunObservesReturnedPodsForAWhileButDoesNotWaitForEver) {
  const auto goes_on = [&](double back, double now) {
    const std::vector<Series> all{desired_, pods_ready_on("b1", 2, {{9, 1}, {back, 2}})};
    return needs_longer_after_heal(app_, {.from = shop_time(60), .until = shop_time(now)}, shop_time(0), all);
  };
  EXPECT_TRUE(goes_on(10, 79));
  EXPECT_TRUE(goes_on(90, 109));
  EXPECT_FALSE(goes_on(90, 111));
  EXPECT_FALSE(goes_on(500, 121));
}

}  // namespace
}  // namespace zq::test::readiness
