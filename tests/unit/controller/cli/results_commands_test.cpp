#include <gmock/gmock.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "agent/os/file.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "results/report/run_json.h"
#include "results/store/database.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

using test::Called;
using testing::HasSubstr;

constexpr const char* kCluster = R"(
name = "one"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["master"], addresses = ["10.66.1.1"], agent = "unix:/run/a1" }]
[[signal]]
name = "shop"
tcp = "10.66.1.1:80"
every = "1m"
)";

std::string expecting(const std::string& statement) {
  return R"(
title = "x"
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
)" + statement +
         "\n";
}

class ResultsCommands : public test::WholeRun {
 protected:
  // A run that failed, and is inconclusive when it is judged again.
  RunId failed_run() {
    RunRecord as = record();
    as.experiment_text = expecting("always = \"sum(app.answers) >= 1\"");
    as.plan_json = test::kPlanWithoutFaults;
    as.cluster_text = kCluster;
    const RunId run = store().begin_run(as).value_or(0);
    constexpr std::int64_t kPlanned = 5'000'000'000;
    const std::vector<PhaseRecord> phases{{"baseline", -kPlanned, 0, 1, 5}, {"recovery", 0, kPlanned, 5, 10}};
    EXPECT_TRUE(store().put_phases(run, phases));
    EXPECT_TRUE(store().finish_run(run, RunVerdict::kFailed, "refuted: apps-run-on"));
    return run;
  }
};

TEST_F(ResultsCommands, ExportWritesCsvFilesIntoAFolder) {
  recorded();
  const std::string folder = path() + ".csv";
  const Called done =
      test::call_command(add_report_command, {"report", "last", "--format", "csv", "-o", folder, "--db", path()});
  EXPECT_EQ(done.exit_code, kExitPassed) << done.err;
  EXPECT_THAT(done.out, HasSubstr("observations.csv, expectations.csv, measurements.csv"));
  EXPECT_THAT(read_file(folder + "/phases.csv").value_or(""), HasSubstr("\r\n1,baseline,"));
}

TEST_F(ResultsCommands, ExportRefusesAFolderThatCannotBeMade) {
  recorded();
  const std::string folder = path() + "/csv";  // below a file
  const Called done =
      test::call_command(add_report_command, {"report", "last", "--format", "csv", "-o", folder, "--db", path()});
  EXPECT_EQ(done.exit_code, kExitBadInput) << done.err;
  EXPECT_THAT(done.err, HasSubstr(folder + "/"));
  EXPECT_THAT(done.err, HasSubstr("cannot write "));
}

TEST_F(ResultsCommands, JudgeStoresNothingUnasked) {
  const RunId run = failed_run();
  const std::string before = export_json(store(), run).value();
  EXPECT_EQ(test::call_command(add_results_commands, {"judge", "last", "--db", path()}).exit_code, kExitUndecided);
  EXPECT_EQ(export_json(store(), run).value(), before);
}

TEST_F(ResultsCommands, ARunWithAnUnreadablePlanKeepsItsStoredVerdict) {
  const RunId run = failed_run();
  store().database().exec("UPDATE runs SET verdict = 'passed', plan_json = json_remove(plan_json, '$.systems')");
  EXPECT_EQ(test::call_command(add_results_commands, {"judge", "last", "--save", "--db", path()}).exit_code,
            kExitBadInput);
  EXPECT_EQ(store().run(run)->verdict, RunVerdict::kPassed);
  EXPECT_EQ(test::call_command(add_results_commands, {"show", "last", "--db", path()}).exit_code, kExitPassed);
}

TEST_F(ResultsCommands, JudgeAnswersAlsoWhereNothingCanBeRecorded) {
  const RunId run = failed_run();
  const auto judge = [&] {
    return test::call_command(add_results_commands, {"judge", "last", "--save", "--db", path()});
  };
  store().database().exec("CREATE TRIGGER full BEFORE INSERT ON events BEGIN SELECT RAISE(ABORT, 'no room'); END");
  const Called answered = judge();
  EXPECT_GE(answered.exit_code, kExitBadInput) << answered.err;
  EXPECT_THAT(answered.out, HasSubstr("INCONCLUSIVE"));
  EXPECT_THAT(answered.err, HasSubstr("no room"));
  EXPECT_EQ(store().run(run)->verdict, RunVerdict::kFailed);

  store().database().exec("DROP TRIGGER full");
  EXPECT_THAT(judge().err, testing::IsEmpty());
  EXPECT_EQ(store().run(run)->verdict, RunVerdict::kInconclusive);
}

TEST_F(ResultsCommands, JudgeRefusesExpectationsThatTheRunCouldNotRefute) {
  const RunId run = failed_run();
  const auto judge = [&](const std::string& statement) {
    const std::string file = path() + ".toml";
    std::ofstream(file) << expecting(statement);
    return test::call_command(add_results_commands, {"judge", "last", "--save", "--experiment", file, "--db", path()});
  };
  for (const auto& [statement, why] :
       {std::pair{"always = \"sum(app.answers) >= 1\"\ntolerate = \"5s\"", "could never be refuted"},
        {"always = \"min(shop.ok) == 1\"", "to show a failure"}}) {
    const Called refused = judge(statement);
    EXPECT_EQ(refused.exit_code, kExitBadInput) << refused.out;
    EXPECT_THAT(refused.err, HasSubstr(why));
    EXPECT_EQ(store().run(run)->verdict, RunVerdict::kFailed);
  }
  EXPECT_EQ(judge("always = \"sum(app.answers) >= 1\"\ntolerate = \"4s\"").exit_code, kExitUndecided);
}

TEST_F(ResultsCommands, JudgeChangesNothingOfTheRecordItself) {
  for (const RunVerdict end : {RunVerdict::kInterrupted, RunVerdict::kAborted, RunVerdict::kInvalid}) {
    const RunId run = failed_run();
    ASSERT_TRUE(store().add_event(run, {3, EventKind::kNote, "", "the last that was recorded"}));
    ASSERT_TRUE(store().finish_run(run, end, "it ended so"));
    const auto recorded = [&] {
      auto document = nlohmann::json::parse(export_json(store(), run).value_or("{}"));
      for (const char* judged : {"verdicts", "events", "report"}) document.erase(judged);
      return document;
    };
    const auto before = recorded();
    EXPECT_THAT(test::call_command(add_results_commands, {"judge", "last", "--save", "--db", path()}).err,
                testing::IsEmpty());
    EXPECT_EQ(store().verdicts(run)->size(), 1U);
    EXPECT_EQ(recorded(), before) << to_string(end);
  }
}

TEST_F(ResultsCommands, JudgeRecordsItsVerdictWhileAnotherRunGoesOn) {
  const RunId run = failed_run();
  while_another_records([&] {
    const Called judged =
        test::call_command(add_results_commands, {"judge", std::to_string(run), "--save", "--db", path()});
    EXPECT_EQ(judged.exit_code, kExitUndecided) << judged.err;
    EXPECT_THAT(judged.err, testing::IsEmpty());
  });
  reopen();
  EXPECT_EQ(store().run(run)->verdict, RunVerdict::kInconclusive);
}

}  // namespace
}  // namespace zq
