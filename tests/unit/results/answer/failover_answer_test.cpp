#include "results/report/services/failover_answer.h"

#include <gmock/gmock.h>

#include "results/report/services/answer_headline.h"
#include "results/report/services/fix_answer.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

SurviveAnswer answer_of_failovers() {
  SurviveAnswer answer{.spec = {.failover = FailoverSpec()}, .cluster = "shop", .services = {"web"}};
  for (const auto& [store, fault] : {std::pair("db", "name-moves"), {"db", "old-primary"}, {"cache", "name-moves"}}) {
    StepResult& step = answer.steps.emplace_back(StepResult{{store, fault}, 0, RunVerdict::kPassed, 1});
    step.label = fault;
    step.hit_used_program = true;
  }
  return answer;
}

TEST(FailoverAnswer, NamesWhoDoesNotRecoverFromWhichStore) {
  SurviveAnswer answer = answer_of_failovers();
  EXPECT_EQ(headline_of_failovers(answer), "web recovers when db or cache fails over");
  answer.steps[2].verdict = RunVerdict::kInvalid;
  EXPECT_EQ(headline_of_failovers(answer), "cannot tell whether web recovers when cache fails over");
  answer.steps[0].verdict = RunVerdict::kFailed;
  answer.steps[0].failed = {"web"};
  EXPECT_EQ(headline_of_failovers(answer), "web does not recover when db fails over");
  answer.steps[2].verdict = RunVerdict::kFailed;
  answer.steps[2].not_whole = {"worker-1"};
  EXPECT_THAT(headline_of_failovers(answer), testing::HasSubstr("worker-1 does not recover when cache fails over"));
}

TEST(FailoverAnswer, DoesNotPassAnOldPrimaryThatGotNoWrite) {
  SurviveAnswer answer = answer_of_failovers();
  answer.steps[1].lacks_writes = true;
  EXPECT_EQ(answer.verdict(), RunVerdict::kPassed);
  EXPECT_THAT(headline_of_failovers(answer),
              testing::EndsWith("; not tested: old-primary for db (the requests write nothing to it)"));
  answer.steps = {answer.steps[1]};
  EXPECT_EQ(answer.verdict(), RunVerdict::kInconclusive);
}

TEST(FailoverAnswer, HasTheForecastOfTheSlowestService) {
  SurvivalRun run{answer_of_failovers().steps.front()};
  run.verdict = RunVerdict::kFailed;
  run.failed = {"web"};
  run.forecasts = {{"web", 112s}};
  EXPECT_EQ(cell_of_failover(run).text, "about 2 min, when TCP gives up");
  run.forecasts.push_back({"api", 7850s, true});
  EXPECT_EQ(cell_of_failover(run).text, "at least 2 h, when TCP gives up");
  run.forecasts.push_back({"admin"});
  EXPECT_THAT(cell_of_failover(run).text, testing::HasSubstr("only after a restart"));
}

TEST(FailoverAnswer, SaysWhichServicesOfAFailedRunHaveRecovered) {
  Survival survival{answer_of_failovers()};
  survival.services = {"flawed", "sound", "unmeasured"};
  SurvivalRun& run = survival.runs.emplace_back(SurvivalRun{survival.steps.front()});
  run.verdict = RunVerdict::kFailed;
  run.failed = {"flawed"};
  run.forecasts = {{"flawed"}};
  ServiceSummary& sound = run.services.emplace_back();
  sound.service.name = "sound";
  StageResult& healed = sound.rows.emplace_back().result;
  healed.outcome = ObjectiveOutcome::kMet;
  healed.recovered_after = 0s;
  std::vector<std::string> cells;
  for (const auto& row : table_of_failovers(survival).rows) cells.push_back(row.back().text);
  EXPECT_THAT(cells, testing::ElementsAre("only after a restart", "at once", "inconclusive"));
}

TEST(FailoverAnswer, CallsAFixProvenOnlyIfAFileCanHaveItAndAllStepsHavePassed) {
  Survival survival{answer_of_failovers()};
  survival.tried = {Survival{answer_of_failovers()}};
  survival.fixes = {{{{FixWay::kUrl, "web", "DB", {{"timeout", "5"}}}}, survival.steps, RunVerdict::kPassed}};
  const auto text = [&] { return render_fix(describe_fixes(survival).at(0), kWholeLines, false); };
  EXPECT_THAT(text(), testing::AllOf(testing::StartsWith("PROVEN"), testing::HasSubstr("timeout=5 in DB of web")));
  survival.fixes[0].changes.push_back({FixWay::kOldPrimaryCloses, ""});
  EXPECT_THAT(text(), testing::StartsWith("WOULD HELP  with this change in your program,"));
  survival.fixes[0].verdict = RunVerdict::kFailed;
  EXPECT_THAT(text(), testing::StartsWith("NOT ENOUGH"));
  survival.fixes[0] = {.ended = "web-1 has exited with code 1"};
  EXPECT_THAT(text(), testing::StartsWith("INCONCLUSIVE  with this change, no fault was tried: web-1 has exited"));
}

TEST(FailoverAnswer, OfSurviveSaysThatAManagedStoresFailoverWasImitated) {
  SurviveAnswer answer{.cluster = "shop", .services = {"web"}};
  for (const char* const failover : {"name-moves", "old-primary"}) {
    const ZoneCase of{.place = "a", .label = failover, .failover = failover, .stores = {"db"}};
    StepResult& step = answer.steps.emplace_back(StepResult{of, 0, RunVerdict::kPassed, 1});
    step.hit_used_program = true;
    step.fault_lasted = 50s;
  }
  answer.steps[1].lacks_writes = true;
  EXPECT_EQ(headline_of(answer),
            "web survives the loss of zone a for 50 s, with an imitated failover of db; not tested: old-primary for db "
            "(the requests write nothing to it)");
  answer.steps[0].verdict = RunVerdict::kFailed;
  answer.steps[0].failed = {"web"};
  EXPECT_EQ(headline_of(answer), "web does not survive the loss of zone a, with an imitated failover of db");
}

}  // namespace
}  // namespace zq
