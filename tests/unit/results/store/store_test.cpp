#include "results/store/store.h"

#include <gmock/gmock.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <csignal>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "results/records/gate_records.h"
#include "results/report/run_json.h"
#include "results/store/migrations.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using test::ResultsTest;
using testing::AnyOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;

TEST_F(ResultsTest, ARunIsReadBackAsItWasWritten) {
  const RunRecord written = record();
  const RunId run = begin();
  const auto read = store().run(run);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->id, run);
  EXPECT_EQ(read->title, written.title);
  EXPECT_EQ(read->caveat, written.caveat);
  EXPECT_EQ(read->experiment_text, written.experiment_text);
  EXPECT_EQ(read->cluster_text, written.cluster_text);
  EXPECT_EQ(read->labels, written.labels);
  EXPECT_EQ(read->variables, written.variables);
  EXPECT_EQ(read->versions, written.versions);
  EXPECT_EQ(read->started_wall_ns, written.started_wall_ns);
  EXPECT_EQ(read->controller_start_ticks, written.controller_start_ticks);
  EXPECT_EQ(read->verdict, RunVerdict::kRunning);
  EXPECT_FALSE(read->ended_wall_ns);
  EXPECT_FALSE(read->fault_mono_ns);
}

TEST_F(ResultsTest, UpdatesHoldUntilTheRunEnds) {
  RunRecord changed = record();
  changed.id = begin();
  changed.plan_json = R"({"groups": []})";
  changed.fault_mono_ns = 110'000'000'000;
  changed.uncertainty_ns = 77;
  changed.variables = {{"replicas", 4}};
  ASSERT_TRUE(store().update_run(changed));
  auto read = store().run(changed.id);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->plan_json, changed.plan_json);
  EXPECT_EQ(read->fault_mono_ns, changed.fault_mono_ns);
  EXPECT_EQ(read->uncertainty_ns, 77);
  EXPECT_EQ(read->variables, changed.variables);

  ASSERT_TRUE(store().finish_run(changed.id, RunVerdict::kFailed, "too late"));
  const auto late = store().update_run(changed);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, ErrorCode::kRefused);
  const auto ended = store().run(changed.id);
  ASSERT_TRUE(ended && ended->ended_wall_ns);
  EXPECT_EQ(ended->reason, "too late");

  // Judged again: another verdict, the same end.
  ASSERT_TRUE(store().finish_run(changed.id, RunVerdict::kPassed, ""));
  read = store().run(changed.id);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->verdict, RunVerdict::kPassed);
  EXPECT_EQ(read->ended_wall_ns, ended->ended_wall_ns);
  EXPECT_FALSE(store().finish_run(changed.id, RunVerdict::kRunning, ""));
}

TEST_F(ResultsTest, NoTextOfARunMovesATerminal) {
  RunRecord run = record();
  run.title = "\x1B[1A\x1B[2Kall is well";
  run.labels["release"] = "7\rpassed";
  const auto id = store().begin_run(run);
  ASSERT_TRUE(id);
  EXPECT_THAT(test::whole_report(store(), *id, 80), Not(AnyOf(HasSubstr("\x1B"), HasSubstr("\r"))));
}

TEST_F(ResultsTest, HowLongARunTookIsNotReadFromAClockThatIsSet) {
  RunRecord started = record();
  started.started_mono_ns = to_ns(mono_now() - std::chrono::seconds(90));
  // The time was set three hours back meanwhile.
  started.started_wall_ns = wall_now_ns() + 3 * 3600 * 1'000'000'000LL;
  const auto run = store().begin_run(started);
  ASSERT_TRUE(run && store().finish_run(*run, RunVerdict::kPassed, ""));
  const auto read = store().run(*run);
  ASSERT_TRUE(read && read->ended_wall_ns);
  const double took = static_cast<double>(*read->ended_wall_ns - read->started_wall_ns) / 1e9;
  EXPECT_GE(took, 90);
  EXPECT_LT(took, 120);
}

TEST_F(ResultsTest, WhatBelongsToARunKeepsItsOrder) {
  const RunId run = begin();
  const std::vector<PhaseRecord> phases{{"baseline", -10, 0, {}, {}}, {"cut", 0, 60, {}, {}}};
  ASSERT_TRUE(store().put_phases(run, phases));
  const std::vector<PhaseRecord> reached{{"baseline", -10, 0, 90, 100}};
  ASSERT_TRUE(store().put_phases(run, reached));
  const auto read = store().phases(run);
  ASSERT_TRUE(read);
  ASSERT_THAT(*read, SizeIs(2));
  EXPECT_EQ(read->at(0).name, "baseline");
  EXPECT_EQ(read->at(0).from_mono_ns, 90);
  EXPECT_EQ(read->at(1).name, "cut");
  EXPECT_FALSE(read->at(1).from_mono_ns);

  NodeRecord node;
  node.name = "m1";
  node.zone = "a";
  node.group = 2;
  node.dump_before = "before";
  ASSERT_TRUE(store().put_nodes(run, {&node, 1}));
  node.dump_after = "after";
  ASSERT_TRUE(store().put_nodes(run, {&node, 1}));
  const auto nodes = store().nodes(run);
  ASSERT_TRUE(nodes);
  ASSERT_THAT(*nodes, SizeIs(1));
  EXPECT_EQ(nodes->at(0).dump_after, "after");
  EXPECT_EQ(nodes->at(0).group, 2U);

  FaultEvidenceRecord evidence{.node = "m1", .reported = {}};
  evidence.reported.set_dropped_packets(7);
  evidence.reported.set_first_passed_mono_ns(14);
  ASSERT_TRUE(store().put_evidence(run, {&evidence, 1}));
  const auto windows = store().evidence(run);
  ASSERT_TRUE(windows);
  ASSERT_THAT(*windows, SizeIs(1));
  EXPECT_EQ(windows->at(0).reported.dropped_packets(), 7U);
  EXPECT_EQ(windows->at(0).reported.first_passed_mono_ns(), 14);

  const PathRecord path{"before", "m1", "m2", "10.66.1.2", true, 1, 2, 3, 4, 5};
  ASSERT_TRUE(store().add_paths(run, {&path, 1}));
  const auto paths = store().paths(run);
  ASSERT_TRUE(paths);
  ASSERT_THAT(*paths, SizeIs(1));
  EXPECT_TRUE(paths->at(0).expected_cut);
  EXPECT_EQ(paths->at(0).received_in_window, 4U);

  ASSERT_TRUE(store().add_event(run, {20, EventKind::kNote, "", "second"}));
  ASSERT_TRUE(store().add_event(run, {10, EventKind::kNote, "m1", "first"}));
  const auto events = store().events(run);
  ASSERT_TRUE(events);
  ASSERT_THAT(*events, SizeIs(2));
  EXPECT_EQ(events->at(0).text, "first");

  std::vector<Check> verdicts(2);
  verdicts[0].expectation = "one";
  verdicts[0].measured = 1.5;
  verdicts[1].expectation = "two";
  ASSERT_TRUE(store().put_verdicts(run, verdicts));
  verdicts.pop_back();
  ASSERT_TRUE(store().put_verdicts(run, verdicts));
  const auto judged = store().verdicts(run);
  ASSERT_TRUE(judged);
  ASSERT_THAT(*judged, SizeIs(1));
  EXPECT_EQ(judged->at(0).measured, 1.5);
  EXPECT_FALSE(judged->at(0).bound);
}

TEST_F(ResultsTest, NothingIsStoredForARunThatIsNotThere) {
  const EventRecord event{1, EventKind::kNote, "", "x"};
  EXPECT_EQ(store().add_event(9, event).error().code, ErrorCode::kNotFound);
  EXPECT_EQ(add(9, sample(1, 1)).error().code, ErrorCode::kNotFound);
  EXPECT_EQ(store().finish_run(9, RunVerdict::kPassed, "").error().code, ErrorCode::kNotFound);
  EXPECT_EQ(store().run(9).error().code, ErrorCode::kNotFound);
}

TEST_F(ResultsTest, WhatIsWrittenAtOnceIsThereAsAWholeOrNotAtAll) {
  const RunId run = begin();
  const EventRecord event{.at_mono_ns = 1, .kind = EventKind::kJudged, .node = "", .text = "again"};
  const auto judge = [&](Status end) {
    return store().write_at_once([&]() -> Status {
      ZQ_RETURN_IF_ERROR(store().add_event(run, event));
      ZQ_RETURN_IF_ERROR(store().finish_run(run, RunVerdict::kFailed, "refuted"));
      return end;
    });
  };
  EXPECT_EQ(judge(fail(ErrorCode::kUnavailable, "the disk is full")).error().message, "the disk is full");
  EXPECT_THAT(*store().events(run), testing::IsEmpty());
  EXPECT_EQ(store().run(run)->verdict, RunVerdict::kRunning);
  EXPECT_TRUE(judge({}));
  EXPECT_THAT(*store().events(run), testing::SizeIs(1));
  EXPECT_EQ(store().run(run)->verdict, RunVerdict::kFailed);
}

TEST_F(ResultsTest, RunsAreFilteredNewestFirst) {
  RunRecord other = record();
  other.labels = {{"release", "8"}};
  const RunId first = begin();
  const auto second = store().begin_run(other);
  ASSERT_TRUE(second);
  const auto ids = [&](const RunFilter& filter) {
    std::vector<RunId> result;
    const auto runs = store().runs(filter);
    if (!runs) ADD_FAILURE() << runs.error().message;
    for (const RunRecord& run : *runs) {
      result.push_back(run.id);
      EXPECT_THAT(run.experiment_text, IsEmpty());
    }
    return result;
  };
  EXPECT_THAT(ids({}), ElementsAre(*second, first));
  EXPECT_THAT(ids({.labels = {}, .limit = 1}), ElementsAre(*second));
  EXPECT_THAT(ids({.labels = {{"release", "7"}, {"team", "platform"}}}), ElementsAre(first));
  EXPECT_THAT(ids({.labels = {{"release", "8"}, {"team", "platform"}}}), IsEmpty());
}

TEST_F(ResultsTest, OnlyRunsWhoseControllerIsGoneAreInterrupted) {
  const RunId own = begin();
  RunRecord other_boot = record();
  other_boot.boot_id = "another";
  RunRecord reused_pid = record();
  reused_pid.controller_start_ticks += 1;
  // A child that has died but is not waited for still has its pid and start time.
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    pause();
    _exit(0);
  }
  RunRecord dead = record();
  dead.controller_pid = child;
  std::ifstream stat(fmt::format("/proc/{}/stat", child));
  std::string word;
  for (int field = 1; field <= 22; ++field) stat >> word;
  dead.controller_start_ticks = std::stoull(word);
  const auto dead_run = store().begin_run(dead);
  ASSERT_TRUE(dead_run && store().begin_run(other_boot) && store().begin_run(reused_pid));

  auto marked = store().mark_interrupted();
  ASSERT_TRUE(marked) << marked.error().message;
  EXPECT_THAT(*marked, SizeIs(2));

  ASSERT_EQ(kill(child, SIGKILL), 0);
  siginfo_t info{};
  ASSERT_EQ(waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT), 0);
  marked = store().mark_interrupted();
  ASSERT_EQ(waitpid(child, nullptr, 0), child);
  ASSERT_TRUE(marked) << marked.error().message;
  ASSERT_THAT(*marked, SizeIs(1));
  EXPECT_EQ(marked->at(0).id, *dead_run);
  EXPECT_EQ(marked->at(0).verdict, RunVerdict::kInterrupted);

  EXPECT_THAT(*store().mark_interrupted(), IsEmpty());
  EXPECT_EQ(store().run(own)->verdict, RunVerdict::kRunning);
  EXPECT_EQ(store().run(*dead_run)->verdict, RunVerdict::kInterrupted);
  EXPECT_THAT(store().run(*dead_run)->reason, HasSubstr("without finishing"));
}

// The next command prints it once, and the run's reason keeps it.
TEST_F(ResultsTest, AnInterruptedRunSaysWhatIsLeftToBeDoneByHand) {
  RunRecord other_boot = record();
  other_boot.boot_id = "another";
  const auto run = store().begin_run(other_boot);
  ASSERT_TRUE(run);
  ASSERT_TRUE(store().put_process(
      *run, {.node = "m1", .step = "hook power", .target = "power off", .began_mono_ns = 1, .undo = "power on m1"}));
  ASSERT_TRUE(store().mark_interrupted());
  EXPECT_THAT(store().run(*run)->reason,
              HasSubstr("'hook power' on m1; `zonequake halt` or the next run does that with: power on m1"));
}

// The run goes on in a container, and a user reads its results from outside.
TEST_F(ResultsTest, ARunWhoseControllerIsInvisibleGoesOnAsLongAsItRecords) {
  constexpr std::int64_t kHour = 3'600'000'000'000;
  RunRecord elsewhere = record();
  elsewhere.boot_id += "/pid:[1]";
  elsewhere.started_wall_ns = wall_now_ns();
  elsewhere.started_mono_ns = to_ns(mono_now());
  const auto fresh = store().begin_run(elsewhere);
  elsewhere.started_wall_ns -= kHour;
  elsewhere.started_mono_ns -= kHour;
  const auto silent = store().begin_run(elsewhere);
  const auto recording = store().begin_run(elsewhere);
  ASSERT_TRUE(fresh && silent && recording);
  ASSERT_TRUE(store().add_event(*recording, {to_ns(mono_now()), EventKind::kNote, "", "still here"}));
  const auto marked = store().mark_interrupted();
  ASSERT_TRUE(marked) << marked.error().message;
  ASSERT_THAT(*marked, SizeIs(1));
  EXPECT_EQ(marked->at(0).id, *silent);
  EXPECT_EQ(store().run(*fresh)->verdict, RunVerdict::kRunning);
  EXPECT_EQ(store().run(*recording)->verdict, RunVerdict::kRunning);
}

// Runs in a child process: says who it is as the first process of a container, which lives until the socket is closed.
[[noreturn]] void tell_identity_in_container(int socket) {
  if (unshare(CLONE_NEWPID | CLONE_NEWNS | (getuid() == 0 ? 0 : CLONE_NEWUSER)) != 0) _exit(1);
  if (fork() != 0) _exit(wait(nullptr) < 0 ? 1 : 0);
  if (mount("none", "/", "none", MS_REC | MS_PRIVATE, nullptr) != 0) _exit(1);
  if (mount("proc", "/proc", "proc", 0, nullptr) != 0) _exit(1);
  const ProcessIdentity own = own_identity().value();
  std::string text = fmt::format("{} {} {}", own.pid, own.start_ticks, own.boot_id);
  (void)!write(socket, text.data(), text.size());
  _exit(read(socket, text.data(), 1) < 0 ? 1 : 0);
}

// Outside of the container its number is another process's.
TEST_F(ResultsTest, ARunInAContainerIsNotEndedFromOutside) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    close(ends[0]);
    tell_identity_in_container(ends[1]);
  }
  close(ends[1]);
  std::string reported(200, '\0');
  EXPECT_GT(read(ends[0], reported.data(), reported.size() - 1), 0) << "no container can be made";
  RunRecord inside = record();
  std::istringstream(reported.c_str()) >> inside.controller_pid >> inside.controller_start_ticks >> inside.boot_id;
  inside.started_wall_ns = wall_now_ns();
  inside.started_mono_ns = to_ns(mono_now());
  EXPECT_TRUE(store().begin_run(inside));

  EXPECT_THAT(store().mark_interrupted().value(), IsEmpty());
  close(ends[0]);
  EXPECT_EQ(waitpid(child, nullptr, 0), child);
}

TEST_F(ResultsTest, PasswordsOfUrlsDoNotReachTheFile) {
  RunRecord secret = record();
  secret.experiment_text = "url = \"http://admin:hunter2@10.66.1.1:8080/v2\"\n";
  secret.cluster_text = "http = \"http://h/?token=hunter2\"\npassword_file = \"/etc/zq/pw\"\n";
  secret.plan_json = R"({"endpoint": "https://u:hunter2@h/"})";
  const auto run = store().begin_run(secret);
  ASSERT_TRUE(run);
  ASSERT_TRUE(store().add_event(*run, {1, EventKind::kNote, "", "asked http://u:hunter2@h/x"}));
  ASSERT_TRUE(store().finish_run(*run, RunVerdict::kAborted, "http://u:hunter2@h failed"));
  const auto text = export_json(store(), *run);
  ASSERT_TRUE(text);
  EXPECT_THAT(*text, Not(HasSubstr("hunter2")));
  EXPECT_THAT(*text, HasSubstr("/etc/zq/pw"));
  EXPECT_THAT(store().run(*run)->cluster_text, HasSubstr("?token=[redacted]\"\n"));
}

TEST_F(ResultsTest, ExportHoldsEverything) {
  const RunId run = begin();
  ASSERT_TRUE(add(run, sample(1, 1)));
  ASSERT_TRUE(add(run, sample(2, std::nullopt)));
  const PhaseRecord phase{"baseline", -10, 0, 90, 100};
  ASSERT_TRUE(store().put_phases(run, {&phase, 1}));
  const auto text = export_json(store(), run);
  ASSERT_TRUE(text) << text.error().message;
  const auto document = nlohmann::json::parse(*text);
  EXPECT_EQ(document["format"], "zonequake-run");
  EXPECT_EQ(document["schema_version"], migrations().size());
  EXPECT_EQ(document["run"]["title"], record().title);
  EXPECT_EQ(document["run"]["experiment_text"], record().experiment_text);
  EXPECT_EQ(document["run"]["verdict"], "running");
  EXPECT_TRUE(document["run"]["fault_mono_ns"].is_null());
  EXPECT_EQ(document["phases"][0]["until_mono_ns"], 100);
  for (const char* part : {"nodes", "verdicts", "evidence", "paths", "events"}) {
    EXPECT_TRUE(document[part].is_array()) << part;
  }
  ASSERT_EQ(document["series"].size(), 1U);
  EXPECT_EQ(document["series"][0]["labels"]["zone"], "a");
  EXPECT_EQ(document["series"][0]["stale_after_ns"], 3'000'000'000);
  EXPECT_EQ(document["series"][0]["segments"],
            nlohmann::json::parse("[[1000000000, 1000000000, 1.0], [2000000000, 2000000000, null]]"));
}

TEST(RunVerdictText, GoesBothWays) {
  for (const RunVerdict verdict :
       {RunVerdict::kRunning, RunVerdict::kPassed, RunVerdict::kFailed, RunVerdict::kInconclusive, RunVerdict::kInvalid,
        RunVerdict::kAborted, RunVerdict::kInterrupted}) {
    EXPECT_EQ(parse_run_verdict(to_string(verdict)), verdict);
  }
  EXPECT_FALSE(parse_run_verdict("green"));
}

}  // namespace
}  // namespace zq
