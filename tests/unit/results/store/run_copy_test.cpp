#include "results/store/run_copy.h"

#include <gmock/gmock.h>

#include <algorithm>

#include "results/answer/stored_answer.h"
#include "results/records/records.h"
#include "results/report/run_json.h"
#include "results/store/stored_lists.h"
#include "results/store/stored_scope.h"
#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

using test::WholeRun;
using testing::Each;
using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;
using testing::SizeIs;

class RunCopy : public WholeRun {
 protected:
  // Merges the stores and returns the outcomes with the runs' numbers in `into`.
  static std::vector<std::pair<MergeOutcome, RunId>> merge(const Store& from, Store& into) {
    std::vector<std::pair<MergeOutcome, RunId>> result;
    const auto merged = merge_runs(from, into);
    EXPECT_TRUE(merged) << merged.error().message;
    for (const MergedRun& run : *merged) result.emplace_back(run.outcome, run.into);
    return result;
  }
  Store other_ = std::move(*Store::in_memory());
};

TEST_F(RunCopy, HasAllThatBelongsToTheRun) {
  const RunId run = recorded();
  ASSERT_TRUE(put_answer(store(), {.steps = {{{"a"}, run, RunVerdict::kPassed, store().run(run)->started_wall_ns}}}));
  ASSERT_TRUE(put_scope(store(), run, {}));
  ASSERT_TRUE(put_failovers(store(), run, {{"db-1"}}));
  ASSERT_TRUE(put_cuts(store(), run, {{.service = "shop", .store = "db-1", .choice = {1}}}));
  ASSERT_TRUE(put_suite_runs(store(), run, {{}}));
  const auto copy = copy_run(store(), run, other_, 7);
  ASSERT_TRUE(copy) << copy.error().message;
  EXPECT_EQ(*copy, 7);
  // A table that is forgotten here or there is one that is not copied.
  for (const auto& [table, rows] : rows_by_table(store())) {
    EXPECT_GT(rows, 0) << "the test does not fill " << table;
  }
  EXPECT_EQ(rows_by_table(other_), rows_by_table(store()));
  std::string there = *export_json(other_, 7);
  const std::string number = "\"id\": 7,";
  ASSERT_NE(there.find(number), std::string::npos);
  there.replace(there.find(number), number.size(), fmt::format("\"id\": {},", run));
  EXPECT_EQ(there, *export_json(store(), run));
}

TEST_F(RunCopy, MergingBringsEachRunOnce) {
  recorded();
  recorded();
  EXPECT_THAT(merge(store(), other_),
              ElementsAre(std::pair(MergeOutcome::kAdded, 1), std::pair(MergeOutcome::kAdded, 2)));
  EXPECT_THAT(merge(store(), other_),
              ElementsAre(std::pair(MergeOutcome::kKnown, 1), std::pair(MergeOutcome::kKnown, 2)));
  EXPECT_THAT(*other_.runs({}), SizeIs(2));
}

TEST_F(RunCopy, MergingReplacesWhatWasJudgedAgain) {
  recorded();
  const RunId changed = recorded();
  merge(store(), other_);
  ASSERT_TRUE(store().add_event(changed, {1, EventKind::kJudged, "", "passed -> failed"}));
  ASSERT_TRUE(store().finish_run(changed, RunVerdict::kFailed, "refuted"));
  EXPECT_THAT(merge(store(), other_),
              ElementsAre(std::pair(MergeOutcome::kKnown, 1), std::pair(MergeOutcome::kUpdated, 2)));
  EXPECT_EQ(other_.run(2)->verdict, RunVerdict::kFailed);
  // The older record does not come back.
  EXPECT_THAT(merge(other_, store()), Each(Field(&std::pair<MergeOutcome, RunId>::first, MergeOutcome::kKnown)));
}

TEST_F(RunCopy, MergingSaysWhereCopiesWereJudgedDifferently) {
  const RunId run = recorded();
  merge(store(), other_);
  const auto judge = [run](Store& where, RunVerdict verdict) {
    ASSERT_TRUE(where.add_event(run, {1, EventKind::kJudged, "", std::string(to_string(verdict))}));
    ASSERT_TRUE(where.finish_run(run, verdict, ""));
  };
  judge(other_, RunVerdict::kPassed);
  for (int i = 0; i < 2; ++i) {  // more judgings are not newer ones
    judge(store(), RunVerdict::kFailed);
    EXPECT_THAT(merge(store(), other_), ElementsAre(std::pair(MergeOutcome::kDisputed, run)));
  }
  EXPECT_EQ(other_.run(run)->verdict, RunVerdict::kPassed);
  judge(other_, RunVerdict::kFailed);
  EXPECT_THAT(merge(store(), other_), ElementsAre(std::pair(MergeOutcome::kKnown, run)));
}

TEST_F(RunCopy, RunsThatGoOnWaitForTheirEnd) {
  const RunId run = begin();
  EXPECT_THAT(merge(store(), other_), ElementsAre(std::pair(MergeOutcome::kGoesOn, 0)));
  EXPECT_EQ(copy_run(store(), run, other_).error().code, ErrorCode::kRefused);
  ASSERT_TRUE(store().finish_run(run, RunVerdict::kPassed, ""));
  EXPECT_THAT(merge(store(), other_), ElementsAre(std::pair(MergeOutcome::kAdded, 1)));
}

// A run in a file that was copied during it may have gone on or not.
TEST_F(RunCopy, WhatWasTakenForInterruptedIsReplacedByTheWholeRun) {
  RunRecord elsewhere = record();
  elsewhere.boot_id = "another machine's";
  const auto run = store().begin_run(elsewhere);
  ASSERT_TRUE(run);
  EXPECT_THAT(merge(store(), other_), ElementsAre(std::pair(MergeOutcome::kAdded, 1)));
  EXPECT_EQ(other_.run(1)->verdict, RunVerdict::kInterrupted);
  EXPECT_THAT(*other_.newly_interrupted(), SizeIs(0));
  ASSERT_TRUE(store().finish_run(*run, RunVerdict::kPassed, ""));
  EXPECT_THAT(merge(store(), other_), ElementsAre(std::pair(MergeOutcome::kUpdated, 1)));
  EXPECT_EQ(other_.run(1)->verdict, RunVerdict::kPassed);
}

TEST_F(RunCopy, StoresBecomeBytesAndBack) {
  const RunId run = recorded();
  ASSERT_TRUE(copy_run(store(), run, other_, run));
  const auto bytes = other_.bytes();
  ASSERT_TRUE(bytes) << bytes.error().message;
  const auto back = Store::of_bytes("the copy", *bytes);
  ASSERT_TRUE(back) << back.error().message;
  EXPECT_EQ(*export_json(*back, run), *export_json(store(), run));
  EXPECT_THAT(Store::of_bytes("the copy", "no database, but some other text").error().message, HasSubstr("the copy"));
}

}  // namespace
}  // namespace zq
