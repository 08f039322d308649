#include "results/verdict/services/cuts.h"

#include <gmock/gmock.h>

#include "results/store/recorded_run.h"
#include "results/verdict/services/suite.h"

namespace zq {
namespace {

using CutOutcome = MessageCut::Outcome;

// The journey of each cut takes one second.
class RunWithCuts : public testing::Test {
 protected:
  RunWithCuts() {
    run_.plan.services = {{.name = "shop", .checks_writes = true}};
    run_.result.services.emplace_back().service = run_.plan.services[0];
    for (const char* const words : {"BEGIN", "COMMIT"}) {
      const MonoTime from = MonoTime{} + std::chrono::seconds(run_.cuts.size() + 1);
      run_.cuts.push_back({"shop",
                           "db-1",
                           {run_.cuts.size() + 1, true},
                           2,
                           words,
                           CutOutcome::kLanded,
                           "web-1",
                           from,
                           from + std::chrono::milliseconds(900)});
    }
  }

  [[nodiscard]] VerdictKind verdict() const { return check_cuts(run_).at(0).verdict; }

  RecordedRun run_;
};

TEST_F(RunWithCuts, PassesOnlyIfEachHasLandedAndTheServiceWentOn) {
  EXPECT_EQ(verdict(), VerdictKind::kConfirmed);
  run_.cuts[1].outcome = CutOutcome::kMissed;
  EXPECT_EQ(verdict(), VerdictKind::kInconclusive);
  run_.cuts[0].has_stopped = true;
  EXPECT_EQ(verdict(), VerdictKind::kRefuted);
  run_.cuts.clear();
  EXPECT_EQ(verdict(), VerdictKind::kInconclusive) << "the run may have ended before them";
}

TEST_F(RunWithCuts, ExcusesAServiceWithoutMessagesButNotOneWithoutATurn) {
  run_.plan.services.push_back({.name = "static", .checks_writes = true});
  run_.result.scope.findings.push_back({FindingCode::kNoExchange, "static exchanged no message with db-1"});
  EXPECT_EQ(check_cuts(run_).at(1).verdict, VerdictKind::kConfirmed);
  run_.cuts[1].has_stopped = true;
  EXPECT_EQ(check_cuts(run_).at(1).verdict, VerdictKind::kInconclusive);
}

TEST_F(RunWithCuts, TiesAWrongWriteToTheCutOfItsJourney) {
  run_.service_writes = {{.service = "shop", .node = "", .unique = "w0", .from_mono_ns = 500'000'000},
                         {.service = "shop", .node = "", .unique = "w2", .from_mono_ns = 2'100'000'000}};
  run_.result.services[0].writes.wrong = {{WriteFlaw::kLost, "w0"}};
  EXPECT_TRUE(harmful_cuts(run_).empty()) << "it is from before any cut";
  run_.result.services[0].writes.wrong.push_back({WriteFlaw::kDoubled, "w2"});
  ASSERT_EQ(harmful_cuts(run_).size(), 1U);
  EXPECT_EQ(harmful_cuts(run_)[0].text("db"),
            "a write of shop takes effect twice if the reply to COMMIT is lost (exchange 2 of 2 with db)");
}

TEST(SuiteChecks, CountTheLastRunOfEachKindAndNoUnfinishedOne) {
  const std::vector<SuiteRun> runs{{.has_fault = true}, {.exit_code = 1}, {.exit_code = 0}};
  EXPECT_TRUE(check_suite(runs).at(0).is_undecided());
  EXPECT_TRUE(check_suite(runs).at(1).is_confirmed());
  const Check broken = check_suite(std::vector<SuiteRun>{{.exit_code = 0, .broken = {"test_pay"}}}).at(0);
  EXPECT_TRUE(broken.is_refuted());
  EXPECT_EQ(broken.evidence, "1 test broke: test_pay");
}

}  // namespace
}  // namespace zq
