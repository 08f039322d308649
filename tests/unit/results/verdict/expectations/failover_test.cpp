// The key `allow_failover`. The fault hits b1 from 10 s to 150 s. The sound failovers have the times of real Marathon.
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

class AllowFailover : public testing::Test {
 protected:
  AllowFailover() {
    around_.phases = {{"baseline", at(0), at(10)}, {"partition", at(10), at(150)}, {"recovery", at(150), at(200)}};
    around_.variables.insert({{"scheduler_exit_max", 30}, {"scheduler_election_max", 60}});
    around_.exits_by_design = {"marathon"};
    for (const std::string node : {"a1", "b1", "c1"}) {
      for (const char* signal : {"scheduler.up", "scheduler.accepts", "coordinator.serves"})
        points_[signal][node] = {{0, 1}};
      points_["scheduler.leads"][node] = {{0, node == "a1" ? 1 : 0}};
    }
  }

  void outage(const char* signal, const char* node, double from, double until) {
    points_[signal][node].emplace_back(from, 0);
    points_[signal][node].emplace_back(until, 1);
  }

  void isolate_leader(double replaced_at) {
    points_["scheduler.leads"] = {{"a1", {{0, 0}, {12, std::nullopt}, {replaced_at, 1}}}, {"b1", {{0, 1}, {17, 0}}}};
    for (const char* node : {"a1", "c1"}) outage("scheduler.accepts", node, 14.5, replaced_at + 7);
  }

  void restart(const char* node, double from, double until) {
    outage("scheduler.up", node, from, until);
    outage("scheduler.accepts", node, from + 0.5, until + 3);
    if (points_["scheduler.leads"][node].front().second == 1.0) outage("scheduler.leads", node, from, until + 1);
  }

  [[nodiscard]] Verdict judged(Expectation expectation, std::vector<Series> all = {}) const {
    expectation.allow_failover = key_;
    for (const auto& [signal, nodes] : points_) {
      for (const auto& [node, points] : nodes)
        all.push_back(series(signal, {{"system", "marathon"}, {"node", node}}, points));
    }
    return judge(expectation, all, around_);
  }
  [[nodiscard]] Verdict updates() const {
    return judged(tolerating(5.5, always("min(known scheduler.accepts{node!=cut}) == 1")));
  }
  [[nodiscard]] VerdictCode replacement_at(double seconds) const {
    return judged(eventually("sum(app.answers) >= 1", "reschedule_max"), holds_from(seconds)).code;
  }

  JudgeContext around_ = context();
  std::string key_ = "cut";
  std::map<std::string, std::map<std::string, Points>> points_;  // by signal and node
};

TEST_F(AllowFailover, ExcusesAndReportsTheElectionAfterTheLossOfTheLeader) {
  isolate_leader(24);
  EXPECT_EQ(updates().code, VerdictCode::kHeld);
  EXPECT_DOUBLE_EQ(updates().violated_seconds, 16.5);
  outage("scheduler.accepts", "c1", 40, 50);
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance) << "a second outage";
}

TEST_F(AllowFailover, ExtendsADeadlineOnlyByTheObservedElection) {
  EXPECT_EQ(replacement_at(31), VerdictCode::kLate);
  isolate_leader(24);
  EXPECT_EQ(replacement_at(43), VerdictCode::kHeld);
  EXPECT_EQ(replacement_at(45), VerdictCode::kLate);
}

TEST_F(AllowFailover, NeedsTheKeyAndASchedulerThatExitsByDesign) {
  isolate_leader(24);
  key_.clear();
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
  key_ = "cut";
  around_.exits_by_design.clear();
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
}

TEST_F(AllowFailover, ExcusesNothingIfTheElectionIsLate) {
  isolate_leader(72);
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
  EXPECT_EQ(replacement_at(75), VerdictCode::kLate);

  ClusterSettings settings;
  settings["marathon"].bounds["scheduler_election_max"]["zk_tick_ms"] = SettingOrigin::kAssumed;
  around_.assumptions = assumptions_by_variable(settings);
  for (const auto& [maximum, code] : {std::pair{80, VerdictCode::kAssumption}, {61, VerdictCode::kOverTolerance}}) {
    settings["marathon"].maxima["scheduler_election_max"] = maximum;
    around_.maxima = plausible_maxima(around_.variables, settings);
    EXPECT_EQ(updates().code, code);
  }
}

TEST_F(AllowFailover, DoesNotCountALeaderThatNeededTheHeal) {
  isolate_leader(151);
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
  around_.variables["scheduler_election_max"] = 160;
  EXPECT_EQ(updates().code, VerdictCode::kPhaseTooShort);
}

TEST_F(AllowFailover, ExcusesExitsOnlyIfTheFaultHitACoordinator) {
  restart("a1", 17, 48);
  restart("c1", 15, 48);
  EXPECT_EQ(updates().code, VerdictCode::kHeld);
  points_["coordinator.serves"].erase("b1");
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
  points_.erase("coordinator.serves");
  EXPECT_EQ(updates().code, VerdictCode::kNoData);
}

TEST_F(AllowFailover, TheLossOfTheLeadingMasterExcusesTheLeadersExit) {
  points_["coordinator.serves"].erase("b1");
  points_["master.leads"]["b1"] = {{0, 1}};
  restart("a1", 22, 40);
  EXPECT_EQ(updates().code, VerdictCode::kHeld);
  points_["master.leads"]["b1"] = {{0, 0}};
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
}

TEST_F(AllowFailover, TheRestartOfAStandbyExcusesOnlyThatStandby) {
  restart("c1", 15, 48);
  EXPECT_EQ(updates().code, VerdictCode::kHeld);
  EXPECT_EQ(replacement_at(31), VerdictCode::kLate);
  outage("scheduler.accepts", "a1", 15, 30);
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
}

TEST_F(AllowFailover, DoesNotExcuseASlowRestart) {
  restart("c1", 15, 75);
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
}

TEST_F(AllowFailover, DoesNotExcuseAnExitLongAfterTheFaultBegan) {
  restart("a1", 45, 60);
  EXPECT_EQ(updates().code, VerdictCode::kOverTolerance);
}

}  // namespace
}  // namespace zq::test
