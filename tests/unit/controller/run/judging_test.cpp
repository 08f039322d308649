// How a run's findings change the verdicts of its expectations.
#include "controller/run/judging.h"

#include <SQLiteCpp/Database.h>
#include <gmock/gmock.h>

#include "controller/systems/files.h"
#include "results/store/inventory.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

constexpr const char* kExperiment = R"(title = "x"
caveat = "control"
[[phase]]
name = "baseline"
lasts = "5s"
[[phase]]
name = "recovery"
lasts = "5s"
[[expect]]
id = "apps-run-on"
title = "apps ran on"
during = "recovery"
always = "sum(app.answers) >= 1"
)";

class Judging : public test::ResultsTest {
 protected:
  RunId begin_planned() {
    RunRecord run = record();
    run.plan_json = test::kPlanWithoutFaults;
    return store().begin_run(run).value();
  }
};

// Nothing proves that there was a fault: the cluster is not to blame.
TEST_F(Judging, WhatIsNotProvenIsNotRefuted) {
  const auto experiment = parse_experiment(kExperiment, "x.toml");
  ASSERT_TRUE(experiment) << experiment.error().message;
  const RunId run = begin_planned();
  const std::vector<PhaseRecord> phases{{"baseline", -5'000'000'000, 0, 1'000'000'000, 6'000'000'000},
                                        {"recovery", 0, 5'000'000'000, 6'000'000'000, 11'000'000'000}};
  ASSERT_TRUE(store().put_phases(run, phases));
  for (int second = 1; second < 12; ++second) ASSERT_TRUE(add(run, sample(second, 0)));
  const auto failed = judge_recorded(store(), run, *experiment, {});
  ASSERT_TRUE(failed) << failed.error().message;
  EXPECT_EQ(failed->verdict, RunVerdict::kFailed);
  const auto again_with = [&](FindingCode code, const std::string& text) {
    EXPECT_TRUE(store().add_event(run, finding_event(7'000'000'000, {code, text})));
    return judge_recorded(store(), run, *experiment, {}).value_or(Judgement{});
  };
  EXPECT_EQ(again_with(FindingCode::kObservationsLost, "an answer was late").verdict, RunVerdict::kFailed)
      << "what was seen is certain";
  const Judgement open = again_with(FindingCode::kFaultNotHit, "no packet matched the fault");
  EXPECT_EQ(open.verdict, RunVerdict::kInconclusive);
  EXPECT_EQ(open.records.front().code, VerdictCode::kFaultUnproven);
  EXPECT_EQ(open.records.front().kind, CheckKind::kAlways);
  EXPECT_EQ(open.records.front().rules, kJudgeRules);
  EXPECT_EQ(open.reason, "no packet matched the fault");
  EXPECT_EQ(open.records.front().verdict, VerdictKind::kInconclusive);
  EXPECT_THAT(open.records.front().evidence, testing::HasSubstr("cannot attribute that to the fault"));
}

TEST_F(Judging, ACheckThatWasNeverHealthyConfirmsNothing) {
  std::string text = kExperiment;
  text.replace(text.find("sum(app"), std::string::npos, "max(shop.ok) == 0\"\n");
  const auto experiment = parse_experiment(text, "x.toml");
  ASSERT_TRUE(experiment) << experiment.error().message;
  const std::vector<PhaseRecord> phases{{"baseline", -5'000'000'000, 0, 1'000'000'000, 6'000'000'000},
                                        {"recovery", 0, 5'000'000'000, 6'000'000'000, 11'000'000'000}};
  for (const bool was_healthy : {true, false}) {
    const RunId run = begin_planned();
    ASSERT_TRUE(store().put_phases(run, phases));
    for (int second = 1; second < 12; ++second) {
      Sample health = sample(second, was_healthy && second < 3 ? 1 : 0);
      health.signal = "shop.ok";
      ASSERT_TRUE(add(run, health));
    }
    EXPECT_EQ(judge_recorded(store(), run, *experiment, {})->verdict,
              was_healthy ? RunVerdict::kPassed : RunVerdict::kInconclusive);
  }
}

TEST_F(Judging, EachClientMustDecideItsOwnHistory) {
  const auto experiment = parse_experiment(
      std::string(kExperiment) + "[[client]]\nsystem = 'first'\n[[client]]\nsystem = 'second'", "x.toml");
  ASSERT_TRUE(experiment) << experiment.error().message;
  const RunId run = begin_planned();
  const std::vector<PhaseRecord> phases{{"recovery", 0, 5'000'000'000, 6'000'000'000, 11'000'000'000}};
  ASSERT_TRUE(store().put_phases(run, phases));
  for (int second = 1; second < 12; ++second) ASSERT_TRUE(add(run, sample(second, 1)));
  for (const char* system : {"first", "second"}) {
    EXPECT_EQ(judge_recorded(store(), run, *experiment, {})->reason, "inconclusive: writes-lost");
    ASSERT_TRUE(add(run, {"write.lost", {{"system", system}}, mono_from_ns(10'000'000'000), 0}));
  }
  EXPECT_EQ(judge_recorded(store(), run, *experiment, {})->verdict, RunVerdict::kPassed);
}

TEST_F(Judging, ADocumentedLossQualifiesAPassOnlyIfTheUserAllowsIt) {
  const Experiment experiment = parse_experiment(kExperiment, "x.toml").value();
  const std::vector<PhaseRecord> phases{{"recovery", 0, 5'000'000'000, 6'000'000'000, 11'000'000'000}};
  for (const auto& [lost, is_allowed, word] : {std::tuple<double, bool, std::string>{0, false, "passed"},
                                               {2, true, "passed with loss"},
                                               {2, false, "failed"},
                                               {3, true, "failed"}}) {
    RunRecord planned = record();
    planned.plan_json = test::kPlanWithoutFaults;
    planned.plan_json.insert(planned.plan_json.find(']', planned.plan_json.find("systems")), R"({"name": "db",
        "voters": [], "consistency": "durable", "watches": "none", "exits_by_design": false, "documented": [
        {"code": "writes-lost", "reason": "async", "versions": [], "when": "always", "lag_ns": 0, "max_writes": 2}]})");
    planned.plan_json.insert(planned.plan_json.find("\"voters"), fmt::format(R"("may_lose_writes": {}, )", is_allowed));
    const RunId run = store().begin_run(planned).value();
    ASSERT_TRUE(store().put_phases(run, phases));
    for (int second = 1; second < 12; ++second) ASSERT_TRUE(add(run, sample(second, 1)));
    ASSERT_TRUE(add(run, {"write.lost", {{"system", "db"}}, mono_from_ns(10'000'000'000), lost}));
    const Judgement judged = judge_recorded(store(), run, experiment, {}).value();
    EXPECT_EQ(verdict_word(judged.verdict, judged.reason), word);
  }
}

TEST_F(Judging, ARunStaysFailedIfItLosesTheOperationsThatFailedIt) {
  const Experiment experiment =
      parse_experiment(std::string(kExperiment) + "[[client]]\nsystem = 'db'", "x.toml").value();
  const RunId run = begin_planned();
  const std::vector<PhaseRecord> phases{{"recovery", 0, 5'000'000'000, 6'000'000'000, 11'000'000'000}};
  ASSERT_TRUE(store().put_phases(run, phases));
  for (int second = 1; second < 12; ++second) ASSERT_TRUE(add(run, sample(second, 1)));
  ASSERT_TRUE(add(run, {"write.lost", {{"system", "db"}}, mono_from_ns(10'000'000'000), 0}));
  const std::vector<Operation> lost_write{
      {.system = "db", .key = "k", .value = "v", .outcome = OperationOutcome::kOk},
      {.system = "db", .sequence = 1, .kind = OperationKind::kRead, .key = "k", .outcome = OperationOutcome::kOk}};
  ASSERT_TRUE(put_operations(store(), run, lost_write));
  const auto verdict = [&] { return judge_recorded(store(), run, experiment, {}).value().verdict; };
  ASSERT_EQ(verdict(), RunVerdict::kFailed);
  ASSERT_TRUE(take_inventory(store(), run));
  ASSERT_TRUE(store().finish_run(run, RunVerdict::kFailed, ""));
  for (const char* damage : {"DELETE FROM operations WHERE op = 'read'", "DELETE FROM operations"}) {
    store().database().exec(damage);
    EXPECT_EQ(verdict(), RunVerdict::kFailed) << damage;
  }
}

// The reports would print "Not proven" under PASSED.
TEST_F(Judging, ARunDoesNotPassWithAFaultThatNothingShows) {
  const auto experiment = parse_experiment(kExperiment, "x.toml");
  ASSERT_TRUE(experiment) << experiment.error().message;
  const RunId run = begin_planned();
  const std::vector<PhaseRecord> phases{{"baseline", -5'000'000'000, 0, 1'000'000'000, 4'000'000'000},
                                        {"recovery", 2'000'000'000, 7'000'000'000, 6'000'000'000, 11'000'000'000}};
  ASSERT_TRUE(store().put_phases(run, phases));
  for (int second = 1; second < 12; ++second) ASSERT_TRUE(add(run, sample(second, 1)));
  const auto verdict = [&] { return judge_recorded(store(), run, *experiment, {}).value(); };
  EXPECT_EQ(verdict().verdict, RunVerdict::kPassed);
  RunRecord record = store().run(run).value();
  record.fault_mono_ns = 4'000'000'000;
  record.plan_json.insert(record.plan_json.find(']'), R"({"kind": "kill", "phase": "off", "index": 0, "packets": false,
      "processes": true, "nodes": ["b1"], "hit": [], "requests": [], "from_ns": 0,
      "until_ns": 2000000000, "sides": []})");
  ASSERT_TRUE(store().update_run(record));
  EXPECT_EQ(verdict().verdict, RunVerdict::kInconclusive);
  EXPECT_THAT(verdict().reason, testing::HasSubstr("kill in phase 'off'"));
}

}  // namespace
}  // namespace zq
