#include <gmock/gmock.h>

#include <filesystem>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/compare/recorded_series.h"

namespace zq {
namespace {

using test::Called;
using testing::HasSubstr;

class ReportCommand : public test::RecordedSeries {
 protected:
  // Calls `zonequake report ARGUMENTS --output -` on the test's store.
  [[nodiscard]] Called report(std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), {"report", "--db", path(), "--output", "-"});
    return test::call_command(add_report_command, std::move(arguments));
  }
};

TEST_F(ReportCommand, ShowsOneRunASeriesOrAComparison) {
  for (const char* const release : {"1", "1", "2", "2"}) record({.release = release});
  for (const std::vector<std::string>& arguments : {std::vector<std::string>{}, {"last"}, {"4"}}) {
    const Called run = report(arguments);
    EXPECT_EQ(run.exit_code, kExitPassed) << run.err;
    EXPECT_THAT(run.out, HasSubstr("\"zonequake-run\""));
  }
  const Called series = report({"last:3"});
  EXPECT_THAT(series.out, HasSubstr("\"argument\": \"last:3\""));
  EXPECT_THAT(series.out, HasSubstr("\"title\": \"zone is unreachable\""));
  const Called both = report({"release=1", "release=2"});
  EXPECT_THAT(both.out, HasSubstr("\"argument\": \"release=2\""));
  EXPECT_THAT(both.out, HasSubstr("\"word\": \"too few runs\""));
}

TEST_F(ReportCommand, WritesForItsOwnerUnlessTheFileWasOpenBefore) {
  using std::filesystem::perms;
  record({.release = "1"});
  const std::string page = path() + ".html";
  const auto write = [&] {
    const Called done = test::call_command(add_report_command, {"report", "last", "--db", path(), "--output", page});
    EXPECT_EQ(done.exit_code, kExitPassed) << done.err;
    return std::filesystem::status(page).permissions();
  };
  constexpr perms kOwn = perms::owner_read | perms::owner_write;
  EXPECT_EQ(write(), kOwn);
  std::filesystem::permissions(page, kOwn | perms::others_read);
  EXPECT_EQ(write(), kOwn | perms::others_read);
}

TEST_F(ReportCommand, NamesNoFolderOfThisMachine) {
  record({.release = "1", .path = "/srv/ann/experiments/x.toml"});
  const std::string page = report({"release=1"}).out;
  EXPECT_NE(page.find("\"experiments/x.toml\""), std::string::npos);
  EXPECT_EQ(page.find("/srv/ann"), std::string::npos);
}

TEST_F(ReportCommand, WritesOnlyASingleRunAsData) {
  record({.release = "1"});
  EXPECT_THAT(report({"--format", "json"}).out, testing::AllOf(testing::StartsWith("{"), HasSubstr("\"series\"")));
  EXPECT_EQ(report({"release=1", "--format", "json"}).exit_code, kExitBadInput);
  EXPECT_EQ(report({"--format", "csv"}).exit_code, kExitBadInput) << "several files cannot go to stdout";
}

TEST_F(ReportCommand, RefusesWhatNoRunIs) {
  record({.release = "1"});
  EXPECT_EQ(report({"release=3"}).exit_code, kExitBadInput);
  EXPECT_EQ(report({"release=1", "7"}).exit_code, kExitBadInput);
}

}  // namespace
}  // namespace zq
