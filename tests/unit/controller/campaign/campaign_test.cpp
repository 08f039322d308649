#include <gmock/gmock.h>

#include "results/report/run_json.h"
#include "results/store/database.h"
#include "results/store/recorded_run.h"
#include "tests/unit/controller/campaign/simulated_campaign.h"

namespace zq {
namespace {

using test::failure_code;
using Campaigns = test::SimulatedCampaign;

TEST_F(Campaigns, InjectNoFaultAfterOneThatWasNotUndone) {
  keeps_going_ = true;
  for (const FindingCode code :
       {FindingCode::kNotRestored, FindingCode::kHealFailed, FindingCode::kStepFailed, FindingCode::kStoreFailed}) {
    Campaign& campaign = new_campaign();
    findings_[runs_ + 1] = code;
    ASSERT_TRUE(campaign.run({targets_[0], experiments_[0]}, nullptr));
    ASSERT_TRUE(campaign.release());
    // Another cluster file may describe the same machines.
    for (Target& target : targets_)
      EXPECT_EQ(failure_code(campaign.run({target, experiments_[1]}, nullptr)), ErrorCode::kUnavailable);
    EXPECT_EQ(log_, "A") << to_string(code);
  }
}

TEST_F(Campaigns, EndAfterAFailedRestartWithoutAFinding) {
  steps_[1].heals = steps_[2].heals = true;
  steps_[2].error = "the unit is masked";
  EXPECT_EQ(failure_code(series_of({.repeat = 3}, 1, 1).run(*this)), ErrorCode::kUnavailable);
  EXPECT_EQ(log_, "AA");
}

TEST_F(Campaigns, EndAfterAHookThatFailedEvenIfItWasUndone) {
  steps_[2].began_mono_ns = 1;
  steps_[2].error = "it timed out";
  EXPECT_EQ(failure_code(series_of({.repeat = 3}, 1, 1).run(*this)), ErrorCode::kUnavailable);
  EXPECT_EQ(log_, "AA");
}

TEST_F(Campaigns, EndAfterHarmOnlyOnARealClusterUnlessTheyKeepGoing) {
  const std::map<std::string, std::function<void(RunId)>> harms{
      {"abort", [&](RunId run) { special_[run].verdict = RunVerdict::kAborted; }},
      {"lost writes", [&](RunId run) { special_[run].lost = 3; }},
      {"lost agent", [&](RunId run) { findings_[run] = FindingCode::kAgentLost; }}};
  const auto expect_runs = [&](const std::string& expected) {
    for (const auto& [name, harm] : harms) {
      special_[runs_ + 1].verdict = RunVerdict::kFailed;  // a refuted expectation alone is no harm
      harm(runs_ + 2);
      EXPECT_EQ(series_of({.repeat = 3}, 1, 1).run(*this).has_value(), expected == "AAA") << name;
      EXPECT_EQ(log_, expected) << name;
    }
  };
  expect_runs("AAA");
  targets_[0].make_real();
  expect_runs("AA");
  keeps_going_ = true;
  expect_runs("AAA");
}

TEST_F(Campaigns, AlwaysEndAfterAHalt) {
  keeps_going_ = targets_[0].disposable = true;
  special_[1] = {.verdict = RunVerdict::kAborted, .end_cause = FindingCode::kStopped};
  EXPECT_EQ(failure_code(series_of({.repeat = 2}, 1, 1).run(*this)), ErrorCode::kCancelled);
  EXPECT_EQ(runs_, 1);
}

TEST_F(Campaigns, EndASearchOnADamagedTestbedThatTheyCannotReplace) {
  findings_[1] = FindingCode::kNotSteady;
  Campaign& campaign = new_campaign();
  ASSERT_TRUE(campaign.run({targets_[0], experiments_[0], {}, true}, nullptr));
  EXPECT_EQ(failure_code(campaign.restore()), ErrorCode::kUnavailable);
}

TEST_F(Campaigns, ReplaceOnlyADamagedTestbed) {
  targets_[0].disposable = true;
  findings_ = {{1, FindingCode::kFaultNotHit}, {2, FindingCode::kNotRestored}, {4, FindingCode::kNotSteady}};
  ASSERT_TRUE(series_of({.repeat = 5}, 1, 1).run(*this));
  EXPECT_EQ(log_, "(AA)(AA)(A)");
}

TEST_F(Campaigns, RebuildTheirOwnTestbedOnceIfItIsNotSteady) {
  for (const RunId id : {1, 2, 3})
    special_[id] = {.verdict = RunVerdict::kInvalid, .end_cause = FindingCode::kNotSteady};
  targets_[0].disposable = true;
  ASSERT_TRUE(series_of({}, 1, 1).run(*this));
  EXPECT_EQ(log_, "(A)(A)");
  targets_[0].disposable = false;
  ASSERT_TRUE(series_of({}, 1, 1).run(*this));
  EXPECT_EQ(log_, "A");
}

TEST(AftermathOfRun, HasAServiceThatStaysDownUnlessTheRunOverloadedIt) {
  RecordedRun run;
  run.result.services.push_back({{.name = "shop"}, {StageResult{.stage = {}, .miss = ObjectiveMiss::kLate}}});
  EXPECT_EQ(aftermath_of(run).outage, "");
  run.result.services[0].stages[0].miss = ObjectiveMiss::kNoRecovery;
  run.result.invariants.violations = {{Invariant::kUnhealthyAtEnd, "still unhealthy"}};
  EXPECT_EQ(aftermath_of(run).outage, "shop did not recover");
  EXPECT_EQ(aftermath_of(run).damage, "still unhealthy");
  run.events.push_back({0, EventKind::kRateTest, "", ""});
  EXPECT_EQ(aftermath_of(run).outage + aftermath_of(run).damage, "");
  run.result.invariants.violations.push_back({Invariant::kProcessCrashed, "it crashed"});
  EXPECT_EQ(aftermath_of(run).damage, "it crashed");
}

TEST_F(Campaigns, DoNotRunOnABusyTestbedOrWithABadRecipe) {
  for (const ErrorCode code : {ErrorCode::kExists, ErrorCode::kInput, ErrorCode::kCancelled}) {
    targets_[0].prepared = fail(code, "no");
    EXPECT_EQ(failure_code(new_campaign().run({targets_[0], experiments_[0]}, nullptr)), code);
  }
  EXPECT_EQ(runs_, 0);
  targets_[0].prepared = fail(ErrorCode::kTimeout, "a step is slow");
  EXPECT_TRUE(new_campaign().run({targets_[0], experiments_[0]}, nullptr)) << "the steady state decides";
}

TEST_F(Campaigns, ReuseOnlyRunsWithTheSameSetupLabelsAndVersions) {
  RunRequest same{targets_[0], experiments_[0]};
  same.options.labels["series"] = "x";
  ASSERT_TRUE(new_campaign().run(same, nullptr));
  const auto reuses = [&](const RunRequest& request) { return !new_campaign().recorded(request).value().empty(); };
  EXPECT_TRUE(reuses(same));
  EXPECT_TRUE(reuses({targets_[0], experiments_[0]}));
  EXPECT_FALSE(reuses({targets_[1], experiments_[0]}));
  Experiment edited = experiments_[0];
  edited.text += "#";
  EXPECT_FALSE(reuses({targets_[0], edited}));
  RunRequest seeded = same, labelled = same;
  seeded.options.setup.insert({SetupKind::kOption, "--seed", "1"});
  EXPECT_FALSE(reuses(seeded));
  labelled.options.labels["series"] = "y";
  EXPECT_FALSE(reuses(labelled));
  targets_[0].versions = {{"etcd", "3.4"}};
  EXPECT_TRUE(reuses(same));
  targets_[0].versions = {{"etcd", "3.5"}};
  EXPECT_FALSE(reuses(same));
}

TEST_F(Campaigns, ReuseADamagedFailureButNoDamagedPass) {
  const RunRequest request{targets_[0], experiments_[0]};
  special_[2].verdict = RunVerdict::kFailed;
  ASSERT_TRUE(new_campaign().run(request, nullptr));
  ASSERT_TRUE(new_campaign().run(request, nullptr));
  store().database().exec("DELETE FROM segments");
  EXPECT_THAT(new_campaign().recorded(request).value(), testing::ElementsAre(testing::Field(&RunRecord::id, 2)));
}

TEST_F(Campaigns, GiveAllGeneratedExperimentsOneHash) {
  ASSERT_TRUE(new_campaign().run({targets_[0], experiments_[0], {}, true}, nullptr));
  EXPECT_EQ(new_campaign().recorded({targets_[0], experiments_[1], {}, true}).value().size(), 1U);
  EXPECT_EQ(new_campaign().recorded({targets_[0], experiments_[0]}).value().size(), 0U);
}

TEST_F(Campaigns, StoreAndShowTheSetupWithoutItsSecrets) {
  targets_[0].parts = {{SetupKind::kParameter, "password", "hunter22"},
                       {SetupKind::kParameter, "pre_vote", "false"},
                       {SetupKind::kRecipe, "shop.toml", "1234", "env = { DB_PASSWORD = \"hunter22\" }"}};
  ASSERT_TRUE(new_campaign().run({targets_[0], experiments_[0]}, nullptr));
  const std::string hash = store().run(1).value().setup_hash;
  for (const std::string& text : {export_json(store(), 1).value(), test::whole_report(store(), 1, 80)}) {
    for (const char* shown : {hash.c_str(), "pre_vote", "shop.toml"}) EXPECT_THAT(text, testing::HasSubstr(shown));
    EXPECT_THAT(text, testing::Not(testing::HasSubstr("hunter22")));
  }
}

}  // namespace
}  // namespace zq
