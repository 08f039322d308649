#include "results/store/upkeep.h"

#include <gmock/gmock.h>

#include "agent/os/file.h"
#include "results/report/report.h"
#include "results/report/run_json.h"
#include "results/store/database.h"
#include "results/store/run_copy.h"
#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

class Upkeep : public test::WholeRun {};

TEST_F(Upkeep, RemovedRunsLeaveNothingAndGiveTheDiskBack) {
  const RunId run = recorded(/*observations=*/20'000);
  const RunId goes_on = begin();
  EXPECT_EQ(remove_run(store(), goes_on).error().code, ErrorCode::kRefused);
  ASSERT_TRUE(store().finish_run(goes_on, RunVerdict::kPassed, ""));
  ASSERT_TRUE(remove_run(store(), run));
  ASSERT_TRUE(remove_run(store(), goes_on));
  for (const auto& [table, rows] : rows_by_table(store())) EXPECT_EQ(rows, 0) << table;
  const auto freed = shrink(store(), path());
  ASSERT_TRUE(freed) << freed.error().message;
  EXPECT_GT(*freed, 300'000U);
  EXPECT_LT(std::filesystem::file_size(path()), 300'000U);
}

TEST_F(Upkeep, ABackupIsOfOneMomentAndOnlyForItsOwner) {
  const RunId run = recorded();
  begin();
  const std::string copy = path() + ".copy";
  const Status made = back_up_database(path(), copy);
  ASSERT_TRUE(made) << made.error().message;
  EXPECT_EQ(std::filesystem::status(copy).permissions(),
            std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  const auto store_of_copy = Store::open_to_read(copy);
  ASSERT_TRUE(store_of_copy) << store_of_copy.error().message;
  EXPECT_THAT(*store_of_copy->runs({}), SizeIs(2));
  EXPECT_EQ(*export_json(*store_of_copy, run), *export_json(store(), run));
  EXPECT_EQ(back_up_database(path(), copy).error().code, ErrorCode::kExists);
  EXPECT_EQ(back_up_database(path(), path()).error().code, ErrorCode::kExists);
  EXPECT_FALSE(back_up_database(path() + ".missing", path() + ".other"));
  EXPECT_FALSE(std::filesystem::exists(path() + ".other"));
}

TEST_F(Upkeep, WhatIsDamagedIsNotCopied) {
  recorded();
  const std::string whole = path() + ".whole", copy = path() + ".copy";
  ASSERT_TRUE(copy_results(path(), whole));
  constexpr std::size_t kPage = 4096;
  std::string bytes = read_file(whole).value_or("");
  ASSERT_GT(bytes.size(), 3 * kPage);
  std::fill(bytes.begin() + 2 * kPage, bytes.begin() + 3 * kPage, '\0');
  std::ofstream(whole, std::ios::binary) << bytes;
  const Status refused = copy_results(whole, copy);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message, HasSubstr("damaged"));
  EXPECT_FALSE(std::filesystem::exists(copy));
  std::filesystem::remove(whole);
}

TEST_F(Upkeep, NothingIsNoBackup) {
  const std::string empty = path() + ".empty", copy = path() + ".copy";
  std::ofstream(empty) << "";
  const Status refused = copy_results(empty, copy);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::kInput);
  EXPECT_THAT(refused.error().message, HasSubstr("it holds no results to copy"));
  EXPECT_FALSE(std::filesystem::exists(copy));
  {
    ASSERT_TRUE(Store::open(empty));
  }  // now it is one without runs
  EXPECT_TRUE(copy_results(empty, copy));
}

// A reader of the copy, later or elsewhere, cannot ask for the controller.
TEST_F(Upkeep, ACopyKnowsWhichRunsWereStillGoingOn) {
  const RunId goes_on = begin();
  RunRecord other_boot = record();
  other_boot.boot_id = "another";
  const RunId dead = *store().begin_run(other_boot);
  const std::string copy = path() + ".copy";
  const Status made = copy_results(path(), copy);
  ASSERT_TRUE(made) << made.error().message;
  EXPECT_TRUE(store().run(goes_on)->goes_on());

  auto copied = Store::open(copy);
  ASSERT_TRUE(copied) << copied.error().message;
  copied->database().exec("UPDATE runs SET controller_start_ticks = 1");
  EXPECT_THAT(*copied->mark_interrupted(), SizeIs(0));
  EXPECT_EQ(copied->run(dead)->verdict, RunVerdict::kInterrupted);
  const RunRecord run = *copied->run(goes_on);
  EXPECT_EQ(run.verdict, RunVerdict::kRunning);
  EXPECT_EQ(run.reason, "it was still running when this copy was made");
  EXPECT_FALSE(run.goes_on());
  EXPECT_THAT(render_runs(*copied->runs({}), /*color=*/false), HasSubstr("  unfinished  "));

  // It is like any other that has ended: it can be merged, and removed.
  auto merged = Store::in_memory();
  EXPECT_EQ(merge_runs(*copied, *merged)->size(), 2U);
  EXPECT_THAT(*merged->runs({}), SizeIs(2));
  EXPECT_TRUE(remove_run(*copied, goes_on));
}

TEST_F(Upkeep, ResultsAreForTheirOwnerUntilHeOpensThem) {
  using std::filesystem::perms;
  begin();
  constexpr perms kOwn = perms::owner_read | perms::owner_write;
  for (const char* part : {"", "-wal", "-shm"}) {
    EXPECT_EQ(std::filesystem::status(path() + part).permissions(), kOwn) << part;
  }
  const std::string shared = path() + ".shared";
  {
    ASSERT_TRUE(Store::open(shared));
  }
  constexpr perms kOpen = kOwn | perms::group_read | perms::others_read;
  std::filesystem::permissions(shared, kOpen);
  const auto again = Store::open(shared);
  ASSERT_TRUE(again);
  ASSERT_TRUE(again->runs({}));
  for (const char* part : {"", "-wal"}) {
    EXPECT_EQ(std::filesystem::status(shared + part).permissions(), kOpen) << part;
  }
}

}  // namespace
}  // namespace zq
