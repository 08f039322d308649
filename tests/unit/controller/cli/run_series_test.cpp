#include "controller/cli/run_series.h"

#include <gmock/gmock.h>

#include <filesystem>

#include "agent/os/file.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/run/judging.h"
#include "controller/systems/files.h"
#include "results/report/table.h"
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
  auto cluster = load_cluster(ZQ_SOURCE_DIR "/experiments/clusters/swarm-cross-zone.toml");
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

TEST(RunSeries, ResumesAfterRunsOfExactlyThisThatSaidSomething) {
  const std::string file = testing::TempDir() + "zq_run_series_test.db";
  std::filesystem::remove(file);
  auto store = Store::open(file);
  ASSERT_TRUE(store) << store.error().message;
  const Experiment experiment = experiment_of("t2-c5-follower-zone");
  const Cluster cluster = swarm();
  const auto add = [&](RunRecord record, RunVerdict verdict) {
    const auto id = store->begin_run(record);
    ASSERT_TRUE(id);
    ASSERT_TRUE(store->finish_run(*id, verdict, ""));
  };
  const RunRecord same = record_of(experiment, cluster);
  add(same, RunVerdict::kPassed);
  add(same, RunVerdict::kFailed);
  add(same, RunVerdict::kInvalid);
  add(same, RunVerdict::kAborted);
  // What `compare` leaves out has to be run again: an unproven fault, and a testbed short of CPU.
  add(same, RunVerdict::kInconclusive);
  ASSERT_TRUE(store->add_event(5, finding_event(1, {FindingCode::kFaultNotHit, "no packet"})));
  add(same, RunVerdict::kPassed);
  constexpr std::int64_t kTen = 10'000'000'000;
  ASSERT_TRUE(store->put_phases(
      6, std::vector<PhaseRecord>{{"baseline", -kTen, 0, 0, kTen}, {"recovery", 0, kTen, kTen, 2 * kTen}}));
  for (const double second : {10.0, 20.0}) {
    const Sample waited{signals::kCpuWait, {}, MonoTime{from_seconds(second)}, second};
    ASSERT_TRUE(store->add_samples(6, std::vector<Store::SeriesSample>{{&waited, Nanos{kTen}}}));
  }
  RunRecord edited = same;
  edited.experiment_text += "# edited\n";
  add(edited, RunVerdict::kPassed);
  RunRecord elsewhere = same;
  elsewhere.cluster_text += "# edited\n";
  add(elsewhere, RunVerdict::kPassed);
  RunRecord unlabelled = same;
  unlabelled.labels = {};
  add(unlabelled, RunVerdict::kPassed);
  const auto done = [&](const std::map<std::string, std::string>& labels) {
    return runs_done(*store, experiment, cluster, labels, 9)->size();
  };
  EXPECT_EQ(done({{"series", "x"}}), 2U);
  EXPECT_EQ(done({{"series", "y"}}), 0U);
  EXPECT_EQ(done({}), 3U);
  // What failed before stays failed, for the pipeline as well.
  const std::string junit = file + ".xml";
  const test::Called resumed = test::call_command(
      add_run_command, {"run", "t2-c5-follower-zone", "--cluster", cluster.path, "--db", file, "--label", "series=x",
                        "--repeat", "2", "--resume", "--testbed", "--agent", "/bin/true", "--junit", junit});
  EXPECT_EQ(resumed.exit_code, kExitFailed) << resumed.err;
  EXPECT_THAT(resumed.out, AllOf(HasSubstr("2 of 2 runs are already recorded"), HasSubstr("passed, failed")));
  EXPECT_THAT(read_file(junit).value_or(""), HasSubstr("<testsuite "));
  std::filesystem::remove(junit);
  std::filesystem::remove(file);
}

TEST(RunSeries, SaysWhereItStandsAndWhatCameOut) {
  const Experiment experiment = experiment_of("t2-c5-follower-zone");
  const Experiment other = experiment_of("control-scheduler");
  RunSeries series(4);
  EXPECT_EQ(series.begin(), "1 of 4");
  EXPECT_EQ(series.begin(), "2 of 4") << "beside the first";
  series.add(experiment, swarm(), RunVerdict::kPassed, seconds(90));
  series.add(other, swarm(), RunVerdict::kPassed, seconds(30));
  series.add(experiment, swarm(), RunVerdict::kFailed, seconds(91));
  EXPECT_EQ(series.begin(), "3 of 4");
  const std::string summary = series.summary(seconds(215), kWholeLines, false);
  EXPECT_THAT(summary, HasSubstr("swarm-cross-zone  t2-c5-follower-zone"));
  EXPECT_THAT(summary, HasSubstr("passed, failed"));
  EXPECT_THAT(summary, HasSubstr("3m01s"));
  EXPECT_THAT(summary, HasSubstr("3 of 4 runs in 3m35s; not run: 1"));
  series.leave_out(experiment_of("t1-c2-short-cut"), swarm());
  EXPECT_EQ(series.begin(), "3 of 3");
  EXPECT_THAT(series.summary(seconds(215), kWholeLines, false), HasSubstr("3 of 3 runs in 3m35s; skipped: "
                                                                          "t1-c2-short-cut cannot run on "
                                                                          "swarm-cross-zone\n"));
  EXPECT_TRUE(series.check_tried());
  EXPECT_EQ(RunSeries(1).begin(), "");
  EXPECT_EQ(RunSeries(1).summary(seconds(1), kWholeLines, false), "");
}

TEST(RunSeries, ThatTriedNothingIsNoSuccess) {
  RunSeries series(1);
  EXPECT_TRUE(series.check_tried()) << "nothing was left to do";
  series.begin();
  series.leave_out(experiment_of("t1-c2-short-cut"), swarm());
  const Status tried = series.check_tried();
  ASSERT_FALSE(tried);
  EXPECT_EQ(tried.error().message, "no experiment was run: t1-c2-short-cut cannot run on swarm-cross-zone");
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
