// Tests process faults on cgroups: their effects, their timing, and the targets that are refused.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/syscall.h>

#include <algorithm>

#include "agent/processes/control.h"
#include "tests/integration/agent/processes/process_fixture.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

ProcessAction on(const TestCgroup& cgroup, ProcessVerb verb, MonoTime at = {}) { return {verb, "", cgroup.name(), at}; }

// For this thread and all that it starts.
void use_up_inotify_instances() {
  std::vector<sock_filter> program{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                                   BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_inotify_init1, 0, 1),
                                   BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EMFILE),
                                   BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog filter{static_cast<unsigned short>(program.size()), program.data()};
  ASSERT_EQ(::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter), 0);
}

class ProcessFaults : public testing::Test {
 protected:
  [[nodiscard]] bool all_done() const {
    for (const auto& result : control_.results()) {
      if (result.done == MonoTime{}) return false;
    }
    return true;
  }
  [[nodiscard]] ProcessResult result(std::size_t index) const { return control_.results().at(index); }

  TempDir dir_;
  TestCgroup cgroup_;
  Ticker ticker_;
  ProcessControl control_{dir_.path(), kAgent};
};
class TimedProcessFaults : public ProcessFaults {};

TEST_F(TimedProcessFaults, PausesAndResumesAtItsInstants) {
  Ticker below;
  cgroup_.add(ticker_.process().pid());
  cgroup_.add(below.process().pid(), "child");
  const MonoTime from = mono_now() + 150ms;
  const MonoTime until = from + 400ms;
  check(control_.schedule({on(cgroup_, ProcessVerb::kPause, from), on(cgroup_, ProcessVerb::kResume, until)}));
  EXPECT_TRUE(ticker_.runs_within(100ms));
  EXPECT_FALSE(cgroup_.frozen());
  std::this_thread::sleep_until(from + 100ms);
  EXPECT_TRUE(cgroup_.frozen());
  const auto ticks = ticker_.ticks() + below.ticks();
  std::this_thread::sleep_until(until - 50ms);
  EXPECT_EQ(ticker_.ticks() + below.ticks(), ticks) << "both stand still";
  ASSERT_TRUE(wait_until([&] { return all_done(); }));
  EXPECT_TRUE(ticker_.runs_within(1s));
  EXPECT_TRUE(below.runs_within(1s));
  for (const std::size_t i : {0U, 1U}) {
    const auto done = result(i);
    EXPECT_EQ(done.error, "");
    EXPECT_GE(done.processes, 2U);
    const Nanos late = done.began - done.action.at;
    fmt::print("{} us late, done {} us after\n", late / 1us, (done.done - done.began) / 1us);
    EXPECT_GE(late, 0ns);
    EXPECT_LT(late, 20ms) << "about 0.1 ms where nothing else runs";
  }
}

TEST_F(TimedProcessFaults, MeetsInstantsWhileTheMachineIsBusy) {
  cgroup_.add(ticker_.process().pid());
  std::vector<std::jthread> busy;
  for (int i = 0; i < 6; ++i) {
    busy.emplace_back([](const std::stop_token& stop) {
      volatile std::uint64_t work = 0;
      while (!stop.stop_requested()) work = work + 1;
    });
  }
  std::vector<ProcessAction> actions;
  const MonoTime from = mono_now() + 1s;  // journal and guardian take their time here
  for (int i = 0; i < 20; ++i) {
    actions.push_back(on(cgroup_, i % 2 == 0 ? ProcessVerb::kPause : ProcessVerb::kResume, from + i * 30ms));
  }
  check(control_.schedule(actions));
  ASSERT_TRUE(wait_until([&] { return all_done(); }, 10s));
  std::vector<Nanos> late;
  for (const auto& result : control_.results()) {
    // A pause may be over before the last process has got round to standing still.
    late.push_back(result.began - result.action.at);
  }
  std::sort(late.begin(), late.end());
  fmt::print("late: median {} us, worst {} us\n", late[late.size() / 2] / 1us, late.back() / 1us);
  EXPECT_GE(late.front(), 0ns);
  EXPECT_LT(late[late.size() / 2], 2ms);
}

// Nothing that it would have to put back: no guardian watches over it.
TEST_F(ProcessFaults, AreNotDoneByAnAgentThatWakesUpAfterItsLease) {
  cgroup_.add(ticker_.process().pid());
  const MonoTime at = mono_now() + 400ms;
  check(control_.schedule({on(cgroup_, ProcessVerb::kResume, at)}));
  control_.hold_until(at - 200ms);
  ASSERT_TRUE(wait_until([&] { return all_done(); }));
  EXPECT_THAT(result(0).error, testing::HasSubstr("until its lease had lapsed"));
}

// By hand, or by a watchdog of systemd that starts the service anew.
TEST_F(ProcessFaults, APauseThatAnotherProgramEndsIsAViolation) {
  cgroup_.add(ticker_.process().pid());
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  ASSERT_TRUE(cgroup_.frozen());
  EXPECT_FALSE(wait_until([&] { return !control_.violations().empty(); }, 500ms));
  cgroup_.write("cgroup.freeze", "0");
  ASSERT_TRUE(wait_until([&] { return !control_.violations().empty(); }));
  EXPECT_THAT(control_.violations().front(), testing::HasSubstr("did not stay paused"));
}

TEST_F(ProcessFaults, AThawBetweenTwoChecksIsAViolation) {
  cgroup_.add(ticker_.process().pid());
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  cgroup_.write("cgroup.freeze", "0");
  cgroup_.write("cgroup.freeze", "1");
  ASSERT_TRUE(wait_until([&] { return !control_.violations().empty(); }));
  EXPECT_THAT(control_.violations().front(), testing::HasSubstr("did not stay paused"));
}

TEST_F(ProcessFaults, AProcessThatIsMovedOutOfAPauseIsAViolation) {
  const TestCgroup elsewhere;
  Ticker stays;
  cgroup_.add(ticker_.process().pid());
  cgroup_.add(stays.process().pid());
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  cgroup_.add(ticker_.process().pid(), "below");
  EXPECT_FALSE(wait_until([&] { return !control_.violations().empty(); }, 500ms));
  elsewhere.add(ticker_.process().pid());
  ASSERT_TRUE(wait_until([&] { return !control_.violations().empty(); }));
  EXPECT_THAT(control_.violations().front(), testing::HasSubstr("did not stay paused"));
}

// Between two checks, and just before the end.
TEST_F(ProcessFaults, AProcessThatRanElsewhereAndIsBackIsAViolation) {
  const TestCgroup elsewhere;
  Ticker busy("while :; do echo; done; ");
  cgroup_.add(ticker_.process().pid());
  cgroup_.add(busy.process().pid());
  const ProcessCgroup paused = value_of(ProcessCgroup::find(cgroup_.name()));
  check(paused.freeze(true));
  ASSERT_TRUE(wait_until([&] { return paused.frozen(); }));
  Pauses pauses;
  pauses.add(paused);
  for (int i = 0; i < 2000; ++i) {  // each signal costs it time, though it does not run
    busy.process().signal(SIGCHLD);
    ASSERT_THAT(pauses.take_disturbed(), testing::IsEmpty()) << i;
  }
  elsewhere.add(busy.process().pid());
  const auto ticks = busy.ticks();
  ASSERT_TRUE(wait_until([&] { return busy.ticks() > ticks + 10'000; }));
  cgroup_.add(busy.process().pid());
  pauses.forget([](const ProcessCgroup&) { return true; });
  EXPECT_THAT(pauses.take_disturbed(), testing::ElementsAre(testing::HasSubstr("did not stay paused")));
}

// As on a node with many containers.
TEST_F(ProcessFaults, APauseThatCannotBeWatchedIsAViolation) {
  cgroup_.add(ticker_.process().pid());
  std::jthread([&] {
    use_up_inotify_instances();
    const TempDir dir;
    ProcessControl control(dir.path(), kAgent);
    check(control.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
    ASSERT_TRUE(wait_until([&] { return !control.violations().empty(); }));
    EXPECT_THAT(control.violations(), testing::ElementsAre(testing::HasSubstr("raise fs.inotify.max_user_instances")));
  }).join();
}

TEST_F(ProcessFaults, APauseThatTheRunEndsIsNone) {
  cgroup_.add(ticker_.process().pid());
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  check(control_.act({on(cgroup_, ProcessVerb::kResume)}, 5s));
  EXPECT_FALSE(wait_until([&] { return !control_.violations().empty(); }, 500ms));
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  check(control_.undo());
  EXPECT_FALSE(wait_until([&] { return !control_.violations().empty(); }, 500ms));
}

TEST_F(TimedProcessFaults, KillsWhateverTheyForked) {
  // Forks only once it is in the cgroup: what it had before would stay outside, and run for ever.
  Ticker forks(
      fmt::format("until grep -q {} /proc/self/cgroup; do sleep 0.01; done; "
                  "fork() {{ echo a; while :; do sleep 0.001; done; }}; fork & fork & ",
                  cgroup_.name()));
  cgroup_.add(ticker_.process().pid());
  cgroup_.add(forks.process().pid(), "child");
  // The processes print a line each, as a count could include a short-lived `sleep`.
  ASSERT_TRUE(wait_until([&] { return std::ranges::count(forks.output(), 'a') == 2; }));
  check(control_.act({on(cgroup_, ProcessVerb::kKill)}, 5s));
  const auto done = result(0);
  EXPECT_EQ(done.error, "");
  EXPECT_GE(done.processes, 4U);
  EXPECT_LT(done.done - done.began, 1s);
  EXPECT_EQ(ticker_.process().wait(), 128 + SIGKILL);
  EXPECT_EQ(forks.process().wait(), 128 + SIGKILL);
}

// An agent that sees its tasks die before itself would report them.
TEST_F(ProcessFaults, KillsAllOfAnInstantBeforeAnySeesAnotherDie) {
  const std::string pipe = dir_.path() + "/pipe";
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  std::vector<std::unique_ptr<Child>> others;
  std::vector<ProcessAction> deaths;
  const auto add = [&](const std::string& command) {
    const std::string name = std::to_string(others.size());
    others.push_back(std::make_unique<Child>(std::vector<std::string>{"sh", "-c", command}, dir_.path() + "/" + name));
    cgroup_.add(others.back()->pid(), name);
    deaths.push_back({ProcessVerb::kKill, "", cgroup_.name() + "/" + name, {}});
  };
  // These two get a CPU at once, however busy the machine is.
  add("exec chrt -f 50 sleep 1000 >" + pipe);
  for (int i = 0; i < 30; ++i) add("exec sleep 1000");
  add("exec chrt -f 50 sh -c 'exec 3<" + pipe + "; echo watching; read -r line <&3; echo died'");
  ASSERT_TRUE(wait_until([&] { return others.back()->output() == "watching\n"; }));
  const MonoTime at = mono_now() + 300ms;
  for (ProcessAction& death : deaths) death.at = at;
  check(control_.schedule(deaths));
  ASSERT_TRUE(wait_until([&] { return all_done(); }));
  for (const ProcessResult& death : control_.results()) EXPECT_EQ(death.error, "");
  EXPECT_EQ(others.back()->wait(), 128 + SIGKILL);
  EXPECT_EQ(others.back()->output(), "watching\n");
}

TEST_F(ProcessFaults, KillsWhatIsPaused) {
  cgroup_.add(ticker_.process().pid());
  check(control_.act({on(cgroup_, ProcessVerb::kPause), on(cgroup_, ProcessVerb::kKill)}, 5s));
  EXPECT_EQ(ticker_.process().wait(), 128 + SIGKILL);
  check(control_.undo());
  EXPECT_NE(cgroup_.read("cgroup.freeze"), "1\n");
}

TEST_F(ProcessFaults, StopsByTermSignal) {
  Ticker polite("trap 'echo bye; exit 3' TERM; ");
  cgroup_.add(polite.process().pid());
  EXPECT_TRUE(polite.runs_within(2s));
  check(control_.act({on(cgroup_, ProcessVerb::kStop)}, 5s));
  EXPECT_EQ(result(0).error, "");
  EXPECT_EQ(polite.process().wait(), 3);
  EXPECT_NE(polite.output().find("bye"), std::string::npos);
}

TEST_F(ProcessFaults, TheEndOfTheRunResumesAndDropsWhatHasNotBegun) {
  cgroup_.add(ticker_.process().pid());
  check(control_.schedule({on(cgroup_, ProcessVerb::kPause, mono_now() + 1h)}));
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  EXPECT_TRUE(cgroup_.frozen());
  EXPECT_TRUE(std::filesystem::exists(dir_.path() + "/process.journal"));
  check(control_.undo());
  EXPECT_TRUE(ticker_.runs_within(1s));
  EXPECT_FALSE(std::filesystem::exists(dir_.path() + "/process.journal"));
  const auto results = control_.results();
  ASSERT_EQ(results.size(), 3U);
  EXPECT_THAT(results[0].error, testing::HasSubstr("the run ended first"));
  EXPECT_EQ(results[1].error, "");
  EXPECT_EQ(results[2].action.verb, ProcessVerb::kResume) << "the actions of undo() are reported";
  EXPECT_FALSE(control_.act({on(cgroup_, ProcessVerb::kPause)}, 1s));
  check(control_.undo());
}

TEST_F(ProcessFaults, AHealThatOvertakesTheScheduledUndoIsNoFailure) {
  cgroup_.add(ticker_.process().pid());
  check(control_.act({on(cgroup_, ProcessVerb::kPause)}, 5s));
  check(control_.schedule({on(cgroup_, ProcessVerb::kResume, mono_now() + 90ms)}));
  check(control_.undo());
  EXPECT_FALSE(cgroup_.frozen());
  for (const ProcessResult& result : control_.results()) {
    EXPECT_EQ(result.error, "");
    EXPECT_NE(result.began, MonoTime{});
  }
}

TEST_F(ProcessFaults, ANewScheduleReplacesWhatHasNotBegunAndRepeatsNothing) {
  cgroup_.add(ticker_.process().pid());
  const auto pause = on(cgroup_, ProcessVerb::kPause, mono_now());
  check(control_.schedule({pause, on(cgroup_, ProcessVerb::kKill, mono_now() + 1h)}));
  ASSERT_TRUE(wait_until([&] { return result(0).done != MonoTime{}; }));
  const auto resume = on(cgroup_, ProcessVerb::kResume, mono_now());
  check(control_.schedule({pause, resume}));
  ASSERT_TRUE(wait_until([&] { return all_done(); }));
  ASSERT_EQ(control_.results().size(), 2U);
  EXPECT_EQ(result(1).action, resume);
  EXPECT_TRUE(ticker_.runs_within(1s));
}

// The action is due while the new schedule is made.
TEST_F(ProcessFaults, WhatIsDueWhileOthersAreScheduledIsUndoneAllTheSame) {
  cgroup_.add(ticker_.process().pid());
  const TestCgroup other;
  // Before the thread's first check of all processes, after 200 ms, with which it would wait for the new schedule.
  const auto pause = on(cgroup_, ProcessVerb::kPause, mono_now() + 190ms);
  check(control_.schedule({pause}));
  const auto take_time = [&](MonoTime /*at*/) {
    std::this_thread::sleep_until(pause.at + 200ms);
    return nullptr;
  };
  check(control_.schedule({on(other, ProcessVerb::kKill, mono_now() + 1h), pause}, take_time));
  ASSERT_TRUE(wait_until([&] { return cgroup_.frozen(); }));
  check(control_.undo());
  EXPECT_TRUE(ticker_.runs_within(1s));
}

TEST_F(ProcessFaults, RefusesWhatItMustNotTouch) {
  const auto refusal = [&](const ProcessAction& action) { return error_of(control_.schedule({action})); };
  const auto of_cgroup = [&](const std::string& name) { return refusal({ProcessVerb::kPause, "", name, {}}); };
  for (const std::string root : {"/", "//"}) {
    EXPECT_THAT(of_cgroup(root), testing::HasSubstr("is the root cgroup"));
  }
  for (const std::string odd : {"..", "../x", "./x"}) {
    EXPECT_THAT(of_cgroup(cgroup_.name() + "/" + odd), testing::HasSubstr("not a valid path component"));
  }
  EXPECT_THAT(of_cgroup(cgroup_.name() + "/none"), testing::HasSubstr("there is no cgroup"));
  EXPECT_THAT(refusal(on(cgroup_, ProcessVerb::kStart)), testing::HasSubstr("only systemd's units"));
  cgroup_.add(ticker_.process().pid());
  cgroup_.write("cgroup.freeze", "1");
  for (const auto verb : {ProcessVerb::kPause, ProcessVerb::kResume}) {
    EXPECT_THAT(refusal(on(cgroup_, verb)), testing::HasSubstr("frozen already"));
  }
  EXPECT_TRUE(control_.results().empty());
  EXPECT_FALSE(std::filesystem::exists(dir_.path() + "/process.journal"));
}

TEST_F(ProcessFaults, AnEmptyCgroupIsNoSuccess) {
  check(control_.act({on(cgroup_, ProcessVerb::kKill)}, 5s));
  EXPECT_THAT(result(0).error, testing::HasSubstr("there is no process"));
}

}  // namespace
}  // namespace zq::test
