#include <gmock/gmock.h>

#include "agent/os/file.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "results/store/database.h"
#include "results/store/migrations.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

using test::Called;
using testing::ElementsAre;
using testing::HasSubstr;

class DbCommand : public test::WholeRun {
 protected:
  // Calls a command on the test's store.
  [[nodiscard]] Called call(std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), "db");
    arguments.insert(arguments.end(), {"--db", path()});
    return test::call_command(add_db_command, std::move(arguments));
  }
  [[nodiscard]] std::vector<RunId> numbers(const std::string& file) const {
    std::vector<RunId> result;
    const auto store = Store::open_to_read(file);
    EXPECT_TRUE(store) << store.error().message;
    const auto runs = store->runs({});
    for (const RunRecord& run : *runs) result.push_back(run.id);
    return result;
  }
};

TEST_F(DbCommand, PruneRemovesWhatItIsReportedAndNothingElse) {
  for (int i = 0; i < 5; ++i) recorded();
  const Called dry = call({"prune", "--keep", "2", "--dry-run"});
  EXPECT_EQ(dry.exit_code, kExitPassed) << dry.err;
  EXPECT_THAT(dry.out, HasSubstr("3 runs would be removed"));
  EXPECT_THAT(numbers(path()), ElementsAre(5, 4, 3, 2, 1));

  const Called done = call({"prune", "1..3", "--keep", "1", "--yes"});
  EXPECT_EQ(done.exit_code, kExitPassed) << done.err;
  EXPECT_THAT(done.out, HasSubstr("2 runs removed\n"));
  EXPECT_THAT(done.out, HasSubstr("of disk space"));
  EXPECT_THAT(numbers(path()), ElementsAre(5, 4, 3));
  // All runs began on 24 November 2026.
  EXPECT_THAT(call({"prune", "..2026-11-23", "--yes"}).err, HasSubstr("no run "));
  EXPECT_THAT(call({"prune", "--older-than", "365d", "--yes"}).out, HasSubstr("nothing to remove"));
  EXPECT_EQ(numbers(path()).size(), 3U);
}

TEST_F(DbCommand, PruneRemovesOnlyWhatIsAllThatIsSaid) {
  for (int i = 0; i < 5; ++i) recorded();
  const Called neither = call({"prune", "1", "3", "--yes"});
  EXPECT_EQ(neither.exit_code, kExitBadInput);
  EXPECT_THAT(neither.err, HasSubstr("no run matches all of 1 and 3; to select several numbers, write"));
  EXPECT_EQ(numbers(path()).size(), 5U);
  EXPECT_THAT(call({"prune", "release=7", "2..4", "last:3", "--yes"}).out, HasSubstr("2 runs removed\n"));
  EXPECT_THAT(numbers(path()), ElementsAre(5, 2, 1));
}

TEST_F(DbCommand, PruneWaitsForTheEndOfARun) {
  recorded();
  const RunId goes_on = begin();
  const Called done = call({"prune", "release=7", "--yes"});
  EXPECT_NE(done.exit_code, kExitPassed);
  EXPECT_THAT(done.err, HasSubstr(fmt::format("run {} is in progress and writes to the same file", goes_on)));
  EXPECT_EQ(numbers(path()).size(), 2U);
}

TEST_F(DbCommand, PruneRejectsMissingAndInvalidArguments) {
  recorded();
  const Called everything = call({"prune", "--yes"});
  EXPECT_EQ(everything.exit_code, kExitBadInput);
  EXPECT_THAT(everything.err, HasSubstr("no runs selected"));
  for (const std::string age : {"xd", "90", "3w"}) {
    const Called bad_age = call({"prune", "--older-than", age, "--yes"});
    EXPECT_EQ(bad_age.exit_code, kExitBadInput);
    EXPECT_THAT(bad_age.err, HasSubstr("'" + age + "' is not an age; write it like 90d or 12h"));
  }
  EXPECT_THAT(numbers(path()), ElementsAre(1));
}

// As in `--keep "$KEPT"`, when the variable is not set.
TEST_F(DbCommand, PruneTakesNoConditionForAnotherThanWasWritten) {
  for (int i = 0; i < 10; ++i) recorded();
  for (const char* const option : {"--keep", "--older-than"}) {
    for (const char* const text : {"", " ", "0x2", "2 runs"}) {
      EXPECT_EQ(call({"prune", "1..10", option, text, "--yes"}).exit_code, kExitBadInput) << option << text;
    }
  }
  EXPECT_THAT(call({"prune", "--keep", "010", "--yes"}).out, HasSubstr("nothing to remove"));
  EXPECT_EQ(numbers(path()).size(), 10U);
}

TEST_F(DbCommand, BackupMakesAFileThatCanBeRead) {
  recorded();
  const std::string copy = path() + ".copy";
  const Called done = call({"backup", copy});
  EXPECT_EQ(done.exit_code, kExitPassed) << done.err;
  EXPECT_THAT(numbers(copy), ElementsAre(1));
  const Called again = call({"backup", copy});
  EXPECT_EQ(again.exit_code, kExitBadInput);
  EXPECT_THAT(again.err, HasSubstr("exists already"));
}

TEST_F(DbCommand, MergeSaysWhichNumbersRunsHaveNow) {
  recorded();
  recorded();
  const std::string all = path() + ".all", old = path() + ".old";
  {
    const auto database = open_database(old, migrations().first(1));
    ASSERT_TRUE(database) << database.error().message;
    (*database)->exec(
        "INSERT INTO runs (id, title, caveat, experiment_path, experiment_text, cluster_name, cluster_path, "
        "cluster_text, plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, verdict, "
        "controller_pid, controller_start_ticks, boot_id) "
        "VALUES (40, 'old', '', '', '', '', '', '', '', 1, 1, 1, 'passed', 1, 1, '')");
  }
  const std::string old_text = *read_file(old);
  const auto merge = [&] { return test::call_command(add_db_command, {"db", "merge", path(), old, "--db", all}); };
  const Called done = merge();
  EXPECT_EQ(done.exit_code, kExitPassed) << done.err;
  EXPECT_THAT(done.out, testing::ContainsRegex("\\.old +40 +3 +added"));
  EXPECT_THAT(done.out, HasSubstr("3 runs added to"));
  EXPECT_EQ(*read_file(old), old_text);
  EXPECT_THAT(merge().out, HasSubstr("0 runs added to"));
  EXPECT_THAT(numbers(all), ElementsAre(2, 1, 3)) << "newest first";

  const Called missing =
      test::call_command(add_db_command, {"db", "merge", path() + ".missing", "--db", path() + ".none"});
  EXPECT_EQ(missing.exit_code, kExitBadInput);
  EXPECT_FALSE(std::filesystem::exists(path() + ".none"));
}

}  // namespace
}  // namespace zq
