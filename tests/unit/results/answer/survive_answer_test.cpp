#include "results/answer/survive_answer.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "results/answer/stored_answer.h"
#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/run_json.h"
#include "results/report/services/answer_headline.h"
#include "results/report/services/survival.h"
#include "results/store/run_copy.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

StepResult passed_step(const std::string& zone) {
  StepResult step{{zone}, 0, RunVerdict::kPassed, 1};
  step.hit_used_program = true;
  step.fault_lasted = std::chrono::seconds(75);
  return step;
}

SurviveAnswer passed_answer() {
  return {.cluster = "prod", .services = {"shop"}, .steps = {passed_step("a"), passed_step("b")}};
}

TEST(AnswerRules, OneStepMustHitAProgramThatTheRequestsUse) {
  SurviveAnswer answer = passed_answer();
  answer.steps.front().hit_used_program = false;
  EXPECT_EQ(answer.verdict(), RunVerdict::kPassed);
  answer.steps.back().hit_used_program = false;
  EXPECT_EQ(answer.verdict(), RunVerdict::kInconclusive);
  EXPECT_THAT(answer.doubts(), ElementsAre(AnswerDoubt::kNothingHit));
  answer.steps.back().verdict = RunVerdict::kFailed;
  EXPECT_EQ(answer.verdict(), RunVerdict::kFailed);
}

TEST(AnswerRules, ASparedEntryMustBeABalancerInSomeStep) {
  SurviveAnswer answer = passed_answer();
  answer.spared_entries = {"proxy-1", "web-1"};
  answer.steps.back().balancers = {"proxy-1"};
  EXPECT_THAT(answer.entries_to_lose(), ElementsAre("web-1"));
  EXPECT_EQ(answer.verdict(), RunVerdict::kInconclusive);
  answer.spared_entries.erase("web-1");
  EXPECT_EQ(answer.verdict(), RunVerdict::kPassed);
}

TEST(AnswerRules, ProbesAlonePassOnlyIfTheUserAcceptsThat) {
  SurviveAnswer answer = passed_answer();
  answer.workloads = {{"front", {"shop"}}, {"cart"}};
  EXPECT_THAT(answer.doubts(), ElementsAre(AnswerDoubt::kOnlyProbes));
  answer.spec.accepts_probes = true;
  EXPECT_EQ(answer.verdict(), RunVerdict::kPassed);
  answer.spec.accepts_probes = false;
  answer.workloads.front().has_own_requests = true;
  EXPECT_EQ(answer.verdict(), RunVerdict::kPassed);
}

TEST(AnswerRules, AProgramMayWaitUnlessItDoesSoInTheLastTry) {
  SurviveAnswer answer = passed_answer();
  answer.steps.front().waiting = "worker on b1 did nothing but wait";
  EXPECT_THAT(answer.doubts(), ElementsAre(AnswerDoubt::kProgramWaited));
  answer.steps.push_back(passed_step("a"));
  EXPECT_EQ(answer.verdict(), RunVerdict::kPassed);
}

TEST(AnswerHeadline, HasTheLongestFaultThatEveryZoneHasPassed) {
  SurviveAnswer answer = passed_answer();
  answer.steps.emplace_back(passed_step("a")).fault_lasted = std::chrono::seconds(255);
  EXPECT_THAT(headline_of(answer), HasSubstr("for 1m15s"));
  answer.steps.emplace_back(passed_step("b")).fault_lasted = std::chrono::seconds(255);
  EXPECT_THAT(headline_of(answer), HasSubstr("for 4m15s"));
}

class StoredAnswers : public test::ResultsTest {
 protected:
  // Returns an answer whose steps have runs in the store.
  SurviveAnswer recorded_answer() {
    SurviveAnswer answer = passed_answer();
    for (StepResult& step : answer.steps) {
      RunRecord run = record();
      step.started_wall_ns = run.started_wall_ns += ++runs_;
      step.id = store().begin_run(run).value();
      EXPECT_TRUE(store().finish_run(step.id, step.verdict, ""));
    }
    return answer;
  }

 private:
  int runs_ = 0;
};

TEST_F(StoredAnswers, EveryFormatHasTheDoubtsAndWhatEachZoneHeld) {
  SurviveAnswer answer = recorded_answer();
  answer.spared_entries = {"web-1"};
  answer.steps.front().nodes = {"db-1", "app-1"};
  answer.placed = {"app-1"};
  const Survival survival = Survival::load(store(), answer).value();
  for (const std::string& shown :
       {survival.text(300, false), render_markdown(survival), junit_suite(survival), survival.json().dump()}) {
    EXPECT_THAT(shown, HasSubstr("--exclude web-1"));
    EXPECT_THAT(shown, HasSubstr("zone a had app-1 and db-1 (zonequake chose app-1)"));
  }
  EXPECT_THAT(junit_suite(survival), HasSubstr("errors=\"1\""));
}

TEST_F(StoredAnswers, EachRunGivesItAgainAlsoInAnotherFile) {
  SurviveAnswer answer = recorded_answer();
  answer.steps.front().verdict = RunVerdict::kFailed;
  answer.steps.front().failed = {"shop"};
  answer.steps.front().accepted = "OPS-1";
  const RunId last = answer.steps.back().id;
  EXPECT_FALSE(stored_answer(store(), last).value());
  ASSERT_TRUE(put_answer(store(), answer));
  const std::string headline = headline_of(answer);
  EXPECT_THAT(render_run(store(), last, {}, {}, false, 300).value(), HasSubstr(headline));
  EXPECT_THAT(run_json(store(), last).value(), HasSubstr(headline));
  EXPECT_THAT(runs_of_answers(store()).value(), ElementsAre(ElementsAre(answer.steps.front().id, last)));

  Store other = Store::in_memory().value();
  const RunId copy = copy_run(store(), last, other, 7).value();
  const SurviveAnswer read = stored_answer(other, copy).value().value_or(SurviveAnswer());
  EXPECT_EQ(headline_of(read), headline) << "the failed run is not there";
  EXPECT_TRUE(read.is_accepted());
  EXPECT_EQ(read.step_of(copy), &read.steps.back());
}

TEST_F(StoredAnswers, FollowARunThatIsJudgedAgain) {
  const SurviveAnswer answer = recorded_answer();
  ASSERT_TRUE(put_answer(store(), answer));
  ASSERT_TRUE(store().finish_run(answer.steps.front().id, RunVerdict::kFailed, "refuted"));
  ASSERT_TRUE(update_answer(store(), answer.steps.front().id));
  EXPECT_EQ(stored_answer(store(), answer.steps.back().id).value().value_or(answer).verdict(), RunVerdict::kFailed);
}

}  // namespace
}  // namespace zq
