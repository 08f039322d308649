#include <absl/cleanup/cleanup.h>
#include <gmock/gmock.h>

#include <filesystem>

#include "agent/os/file.h"
#include "controller/campaign/selection.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/series_screen.h"
#include "controller/run/judging.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"
#include "controller/systems/registry.h"
#include "results/report/table.h"
#include "tests/unit/controller/campaign/simulated_campaign.h"
#include "tests/unit/controller/cli/command_call.h"

namespace zq {
namespace {

using std::chrono::seconds;
using testing::AllOf;
using testing::HasSubstr;

Experiment experiment_of(const std::string& name) {
  auto experiment = load_experiment(ZQ_SOURCE_DIR "/experiments/catalogue/" + name + ".toml");
  if (!experiment) ADD_FAILURE() << experiment.error().message;
  return experiment.value_or(Experiment{});
}

Cluster swarm() {
  auto cluster = load_built_in_cluster("swarm-t2");
  if (!cluster) ADD_FAILURE() << cluster.error().message;
  return cluster.value_or(Cluster{});
}

RunRecord record_of(const Experiment& experiment, const Cluster& cluster) {
  RunRecord record;
  record.title = experiment.title;
  record.experiment_path = experiment.path;
  record.experiment_text = experiment.text;
  record.cluster_name = cluster.name;
  record.cluster_text = cluster.text;
  record.labels = {{"series", "x"}, {"host", "h"}};
  return record;
}

// Runs a catalogue of one experiment on a cluster whose agents do not exist, which records an invalid run.
class RunWithoutAgents : public test::ResultsTest {
 protected:
  test::Called run_catalogue(std::vector<std::string> arguments, bool consents = true) {
    if (consents) arguments.emplace_back("--yes");
    const std::string cluster = data_.file("cluster.toml");
    std::ofstream(cluster) << R"(name = "gone"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", addresses = ["10.66.0.1"], agent = "unix:/nonexistent/a1" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", addresses = ["10.66.1.1"], agent = "unix:/nonexistent/b1" }]
)";
    std::filesystem::create_directory(data_.file("catalogue"));
    std::filesystem::create_directory(data_.file("guide"));
    std::ofstream(data_.file("guide/guide.toml")) << R"(overview = [{ title = "Apart", caveats = ["T1-C2"] }])";
    std::ofstream(data_.file("catalogue/any.toml")) << R"toml(title = "Any node"
caveat = "T1-C2"
select = { cut = "random(1, zone:a)" }
phase = [{ name = "baseline", lasts = "3s" },
         { name = "apart", lasts = "5s", fault = [{ kind = "partition", between = ["cut", "!cut"] }] },
         { name = "recovery", lasts = "5s" }]
expect = [{ id = "healed", during = "recovery", eventually = "min(net.reachable) == 1", within = "4s" }]
)toml";
    (void)known_kinds();  // reads the built-in systems for the rest of the process
    const absl::Cleanup restore = [before = data_dir()] { ::setenv("ZONEQUAKE_DATA", before.c_str(), 1); };
    ::setenv("ZONEQUAKE_DATA", data_.file("").c_str(), 1);
    arguments.insert(arguments.begin(), {"run", "--all", "--cluster", cluster, "--db", path()});
    return test::call_command(add_run_command, arguments);
  }

  test::TemporaryDirectory data_;
};

TEST_F(RunWithoutAgents, GivesTheSeedToTheCatalogueAndResumesOnlyWithIt) {
  const test::Called first = run_catalogue({"--seed", "7"});
  ASSERT_EQ(first.exit_code, kExitUndecided) << first.err;
  EXPECT_TRUE(store().run(1).value().setup.contains({SetupKind::kOption, "--seed", "7"}));
  // What failed before stays failed, for the pipeline as well.
  ASSERT_TRUE(store().finish_run(1, RunVerdict::kFailed, ""));
  EXPECT_EQ(run_catalogue({"--seed", "8", "--resume"}).exit_code, kExitUndecided);
  const std::string junit = data_.file("junit.xml");
  EXPECT_EQ(run_catalogue({"--seed", "7", "--resume", "--junit", junit}).exit_code, kExitFailed);
  EXPECT_THAT(read_file(junit).value_or(""), HasSubstr("<testsuite "));
  EXPECT_EQ(store().runs({}).value().size(), 2U);
}

TEST_F(RunWithoutAgents, EndsWithTheCaveatsOfTheGuide) {
  EXPECT_THAT(run_catalogue({}).out, testing::ContainsRegex("Apart +1 inconclusive"));
}

TEST_F(RunWithoutAgents, IsNotRepeatedFromResultsThatOthersCanWrite) {
  ASSERT_EQ(run_catalogue({}).exit_code, kExitUndecided);
  const std::vector<std::string> confirm{"why", "1", "--db", path(), "--confirm", "-c", data_.file("cluster.toml")};
  EXPECT_EQ(test::call_command(add_why_command, confirm).exit_code, kExitUndecided);
  std::filesystem::permissions(path(), std::filesystem::perms::all);
  EXPECT_EQ(test::call_command(add_why_command, confirm).exit_code, kExitBadInput);
}

TEST_F(RunWithoutAgents, ListsTheExperimentsAndStartsNoneWithoutConsent) {
  ASSERT_NE(std::freopen("/dev/null", "r", stdin), nullptr);
  const test::Called refused = run_catalogue({}, /*consents=*/false);
  EXPECT_EQ(refused.exit_code, kExitBadInput);
  EXPECT_THAT(refused.out, HasSubstr("Any node"));
  EXPECT_EQ(run_catalogue({"--max-zones-cut", "0"}).exit_code, kExitBadInput) << "consent raises no limit";
  EXPECT_EQ(store().runs({}).value().size(), 0U);
}

using SeriesTable = test::SimulatedCampaign;

TEST_F(SeriesTable, AccountsForEveryRun) {
  special_[2].end_cause = FindingCode::kExperimentUnfit;
  special_[3] = {.verdict = RunVerdict::kFailed, .cpu_wait = 0.6};
  findings_[3] = FindingCode::kNotRestored;
  are_optional_ = true;
  RunSeries series = series_of({.repeat = 3}, 1, 2);
  ASSERT_FALSE(series.run(*this));
  EXPECT_THAT(series_table(series, seconds(215), kWholeLines, false),
              AllOf(HasSubstr("passed, failed"), HasSubstr("2 of 3"), HasSubstr("3m35s"), HasSubstr("not run: 1"),
                    HasSubstr("CPU: 1 (run 3)"), HasSubstr("skipped: second")));
  EXPECT_EQ(series_table(series_of({}, 1, 1), seconds(1), kWholeLines, false), "");
}

TEST_F(SeriesTable, CountsOnlyAPlainPassAsPassedForACaveat) {
  experiments_[0].caveat = experiments_[1].caveat = "T2-C6";
  const auto elected = [](VerdictKind verdict, double measured) {
    Check record{};
    record.expectation = "elected";
    record.verdict = verdict;
    record.measured = measured;
    return std::vector{record};
  };
  verdicts_ = {{1, elected(VerdictKind::kConfirmed, 1.5)},
               {2, elected(VerdictKind::kKnownDeviation, 9)},
               {3, elected(VerdictKind::kRefuted, 30)}};
  special_[3].verdict = RunVerdict::kFailed;
  special_[4].verdict = RunVerdict::kInconclusive;
  keeps_going_ = true;
  RunSeries series = series_of({.repeat = 2}, 1, 2);
  ASSERT_TRUE(series.run(*this));
  const std::vector<OverviewRow> rows{{"Split", {"T2-C6"}, "one leads", {"other/elected", "first/elected"}},
                                      {"Far", {"T3-C7"}, "", {}}};
  EXPECT_THAT(
      overview_table(rows, series, store()).value().render(kWholeLines, false),
      AllOf(testing::ContainsRegex("Split +1 failed, 1 inconclusive, 1 deviated, 1 passed +1.5 s until one leads"),
            testing::ContainsRegex("Far +not run")));
}

TEST_F(SeriesTable, SaysThatAnExperimentOfACaveatHasNotRun) {
  experiments_[0].caveat = experiments_[1].caveat = "T2-C6";
  special_[2].end_cause = FindingCode::kExperimentUnfit;
  are_optional_ = true;
  RunSeries series = series_of({}, 1, 2);
  ASSERT_TRUE(series.run(*this));
  const std::vector<OverviewRow> rows{{"Split", {"T2-C6"}, "", {}}};
  EXPECT_THAT(overview_table(rows, series, store()).value().render(kWholeLines, false),
              HasSubstr("1 passed, 1 not run"));
}

using Selection = test::SimulatedCampaign;

TEST_F(Selection, FailsIfTheLiveClusterRulesOutAllThatAValueSelects) {
  special_[2].end_cause = FindingCode::kExperimentUnfit;
  are_optional_ = true;
  for (Experiment& experiment : experiments_) experiment.tags = {experiment.path};
  RunSeries series = series_of({}, 1, 2);
  ASSERT_TRUE(series.run(*this));
  EXPECT_TRUE(check_selected_ran({}, {"c"}, series));
  EXPECT_TRUE(check_selected_ran({"first"}, {"c"}, series));
  const Status skipped = check_selected_ran({"first", "second"}, {"c"}, series);
  ASSERT_FALSE(skipped);
  EXPECT_THAT(skipped.error().message, HasSubstr("--select second: "));
}

TEST(RunCommand, SaysWhatTheClusterLacksForAllThatIsSelected) {
  const test::Called refused = test::call_command(add_run_command, {"run", "--select", "T4", "--cluster", "etcd-3"});
  EXPECT_EQ(refused.exit_code, kExitBadInput);
  EXPECT_THAT(refused.err, HasSubstr("no selected experiment can run on etcd-3: "));
  EXPECT_THAT(refused.err, HasSubstr("the experiment needs 3 regions, but cluster 'etcd-3' has 1"));
}

TEST(ExitCode, OfARunThatTheClustersTimersMakeImpossibleIsThatOfBadInput) {
  RunOutcome outcome{.id = 1, .verdict = RunVerdict::kInvalid, .reason = {}};
  EXPECT_EQ(exit_code_of(outcome), kExitUndecided);
  outcome.unfit = true;
  EXPECT_EQ(exit_code_of(outcome), kExitBadInput);
}

TEST(ExitCode, OfAnUnreachableClusterIsNotThatOfAnInternalError) {
  EXPECT_EQ(exit_code_of(Error{ErrorCode::kUnavailable, "no agent answers"}), kExitUndecided);
  EXPECT_EQ(exit_code_of(Error{ErrorCode::kTimeout, "no agent answers"}), kExitUndecided);
  EXPECT_EQ(exit_code_of(Error{ErrorCode::kKernel, "out of memory"}), kExitInternal);
}

TEST(ExitCode, OfSeveralRunsIsTheWorstInTheOrderThatTheHelpGives) {
  EXPECT_EQ(worse_exit_code(kExitAborted, kExitBadInput), kExitBadInput);
  EXPECT_EQ(worse_exit_code(kExitUndecided, kExitFailed), kExitFailed);
  CLI::App app;
  int exit_code = 0;
  add_run_command(app, exit_code);
  EXPECT_THAT(app.get_subcommand("run")->get_footer(), HasSubstr("in the order 70, 64, 3, 1, 2, 0."));
}

TEST(KnownDeviations, NeedTheirModeToBeKnown) {
  auto deviations = load_deviations(ZQ_SOURCE_DIR "/experiments/guide/deviations.toml").value();
  const ModeCondition unless = std::ranges::find(deviations, "etcd-no-pre-vote", &Deviation::id)->condition;
  for (Deviation& deviation : deviations) deviation.condition = unless;
  const Experiment experiment = experiment_of("t2-c5-follower-zone");
  RunRecord record = record_of(experiment, swarm());
  record.versions = {{"swarm", "20.10.24"}};
  const auto applies = [&](bool enabled, const char* origin) {
    record.plan_json =
        fmt::format(R"({{"settings": [{{"system": "swarm", "option": "pre_vote", "enabled": {}, "origin": "{}"}}]}})",
                    enabled, origin);
    return !deviations_of(record, experiment, deviations).value().empty();
  };
  EXPECT_TRUE(applies(false, "live"));
  EXPECT_TRUE(applies(false, "user"));
  EXPECT_FALSE(applies(false, "assumed"));
  EXPECT_FALSE(applies(true, "live"));
}

// A deviation is known only for the version that the run found, on a system of that kind.
TEST(KnownDeviations, AreThoseOfTheDetectedVersion) {
  const auto deviations = load_deviations(ZQ_SOURCE_DIR "/experiments/guide/deviations.toml");
  ASSERT_TRUE(deviations) << deviations.error().message;
  const Experiment experiment = experiment_of("t2-c5-follower-zone");
  RunRecord record = record_of(experiment, swarm());
  const auto known = [&]() -> std::vector<KnownDeviation> {
    const auto found = deviations_of(record, experiment, *deviations);
    EXPECT_TRUE(found) << found.error().message;
    return found.value_or(std::vector<KnownDeviation>());
  };
  EXPECT_TRUE(known().empty()) << "no version is known";
  record.versions = {{"swarm", "20.10.24+dfsg1"}};
  ASSERT_EQ(known().size(), 1U);
  EXPECT_EQ(known().front().id, "swarm-no-pre-vote");
  EXPECT_EQ(known().front().instead.during, "recovery");
  // The name cannot be looked up any more, which must not matter.
  const std::string address = "addresses = [\"";
  ASSERT_NE(record.cluster_text.find(address), std::string::npos);
  record.cluster_text.insert(record.cluster_text.find(address) + address.size(), "gone.invalid\", \"");
  EXPECT_EQ(known().size(), 1U);
  record.versions = {{"swarm", "1.12.6"}};
  EXPECT_TRUE(known().empty());
  record.cluster_text = "name = ";
  const auto unreadable = deviations_of(record, experiment, *deviations);
  ASSERT_FALSE(unreadable) << "what is known must not count as refuted";
  EXPECT_EQ(unreadable.error().code, ErrorCode::kInput);
  record.experiment_path = "one-of-mine.toml";
  EXPECT_TRUE(known().empty()) << "nothing is known of it, whatever runs there";
}

}  // namespace
}  // namespace zq
