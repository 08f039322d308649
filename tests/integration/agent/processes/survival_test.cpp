// Tests that paused processes resume after any failure of the agent, and which callers may pause them.
#include <sys/xattr.h>

#include "agent/base/process_action.h"
#include "agent/os/shortage.h"
#include "tests/integration/agent/processes/process_fixture.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

class ProcessSurvival : public testing::Test {
 protected:
  void arm(const ArmSettings& with = {.lease = 600ms, .orphan = 30s}) {
    cgroup_.add(ticker_.process().pid());
    fleet_.arm(with);
  }
  zonequake::ProcessAction* add(zonequake::ProcessRequest& request, ProcessVerb verb, const std::string& cgroup) {
    *request.mutable_run() = fleet_.run();
    auto* const action = request.add_actions();
    action->set_verb(std::string(to_string(verb)));
    action->set_cgroup(cgroup);
    return action;
  }
  Answer<zonequake::ProcessReply> control(const zonequake::ProcessRequest& request) {
    return fleet_[0].call(&zonequake::Agent::Stub::ControlProcesses, request);
  }
  Answer<zonequake::ProcessReply> control(ProcessVerb verb) {
    zonequake::ProcessRequest request;
    add(request, verb, cgroup_.name());
    return control(request);
  }
  void pause() {
    const auto answer = control(ProcessVerb::kPause);
    ASSERT_EQ(answer.code(), kOk) << answer.status.error_message();
    ASSERT_EQ(answer.reply.results_size(), 1);
    ASSERT_EQ(answer.reply.results(0).error(), "");
    ASSERT_GT(answer.reply.done_mono_ns(), 0);
    ASSERT_TRUE(cgroup_.frozen());
  }
  // Services with a user of their own and containers without root have such cgroups.
  void give_cgroup_to_nobody() const {
    for (const auto& file : std::filesystem::directory_iterator(cgroup_.directory())) {
      ASSERT_EQ(::chown(file.path().c_str(), 65534, 65534), 0);
    }
  }
  [[nodiscard]] std::string journal() { return fleet_[0].state_dir() + "/process.journal"; }
  // Returns the agent's only child process.
  [[nodiscard]] std::optional<pid_t> guardian() {
    const pid_t agent = fleet_[0].process().pid();
    for (const auto& task : std::filesystem::directory_iterator(fmt::format("/proc/{}/task", agent))) {
      std::istringstream children(read_file(task.path() / "children"));
      for (pid_t child = 0; children >> child;) {
        if (read_file(fmt::format("/proc/{}/comm", child)) == "zq-guardian\n") return child;
      }
    }
    return std::nullopt;
  }

  // Returns the guardian.
  pid_t stop_both() {
    arm();
    pause();
    EXPECT_TRUE(wait_until([&] { return guardian().has_value(); }));
    const pid_t guards = guardian().value();
    fleet_[0].process().signal(SIGSTOP);
    (void)::kill(guards, SIGSTOP);
    EXPECT_FALSE(ticker_.runs_within(1500ms)) << "no process can resume it";
    return guards;
  }

  Fleet fleet_{2};
  TestCgroup cgroup_;
  Ticker ticker_;
};

TEST_F(ProcessSurvival, AgentKilled) {
  arm();
  pause();
  fleet_[0].process().signal(SIGKILL);
  const MonoTime killed = mono_now();
  EXPECT_TRUE(ticker_.runs_within(5s));
  fmt::print("runs again {} ms after SIGKILL\n", (mono_now() - killed) / 1ms);
  (void)fleet_[0].process().wait();
  EXPECT_TRUE(wait_until([&] { return !std::filesystem::exists(journal()); }));
  EXPECT_TRUE(wait_until([&] { return fleet_[0].log().find("guardian: the agent is gone") != std::string::npos; }));
}

TEST_F(ProcessSurvival, AHaltReportsWhatDoesNotRunAgain) {
  arm();
  ASSERT_EQ(control(ProcessVerb::kKill).code(), kOk);
  zonequake::HaltRequest halt;
  halt.set_why("checkout is slow");
  const auto halted = fleet_[0].call(&zonequake::Agent::Stub::Halt, halt);
  ASSERT_EQ(halted.code(), kOk) << halted.status.error_message();
  EXPECT_THAT(halted.reply.dead(), testing::ElementsAre(testing::HasSubstr(cgroup_.name())));
}

TEST_F(ProcessSurvival, AgentAndGuardianKilled) {
  arm();
  pause();
  ASSERT_TRUE(wait_until([&] { return guardian().has_value(); }));
  fleet_[0].process().signal(SIGSTOP);  // or it would start another guardian
  ASSERT_EQ(::kill(*guardian(), SIGKILL), 0);
  fleet_[0].process().signal(SIGKILL);
  (void)fleet_[0].process().wait();
  EXPECT_FALSE(ticker_.runs_within(300ms)) << "no process is left to resume it";
  fleet_[0].start();
  EXPECT_TRUE(ticker_.runs_within(1s));
  EXPECT_THAT(fleet_[0].log(), testing::HasSubstr("was paused: resumed"));
  EXPECT_FALSE(std::filesystem::exists(journal()));
}

TEST_F(ProcessSurvival, AgentAndGuardianGoneAndTheJournalDamaged) {
  ASSERT_EQ(::kill(stop_both(), SIGKILL), 0);
  fleet_[0].process().signal(SIGKILL);
  (void)fleet_[0].process().wait();
  std::ofstream(journal()) << "";
  const auto cleaned = run_agent({"clean", "--state-dir", fleet_[0].state_dir(), "--netns", fleet_[0].netns().name()});
  EXPECT_EQ(cleaned.code, 64) << "it cannot know of stopped units";
  EXPECT_THAT(cleaned.output, testing::HasSubstr("is damaged"));
  EXPECT_TRUE(ticker_.runs_within(5s));
}

TEST_F(ProcessSurvival, AgentStartsAgainWithoutGuardianAndJournal) {
  ASSERT_EQ(::kill(stop_both(), SIGKILL), 0);
  fleet_[0].process().signal(SIGKILL);
  (void)fleet_[0].process().wait();
  std::filesystem::remove(journal());
  fleet_[0].start();
  EXPECT_TRUE(ticker_.runs_within(5s));
}

TEST_F(ProcessSurvival, AgentThatStartsAgainLeavesPausesOfOthers) {
  arm();
  pause();
  constexpr const char* kOfItsOwner = "user.zonequake.paused_by";
  std::array<char, 100> mark{};
  const auto size = ::getxattr(cgroup_.directory().c_str(), kOfItsOwner, mark.data(), mark.size());
  ASSERT_GT(size, 0);
  const TestCgroup forged;
  ASSERT_EQ(::setxattr(forged.directory().c_str(), kOfItsOwner, mark.data(), static_cast<std::size_t>(size), 0), 0);
  fleet_[0].process().signal(SIGKILL);
  (void)fleet_[0].process().wait();
  ASSERT_TRUE(wait_until([&] { return !std::filesystem::exists(journal()); })) << "by its guardian";
  cgroup_.write("cgroup.freeze", "1");
  forged.write("cgroup.freeze", "1");
  fleet_[0].start();
  EXPECT_EQ(cgroup_.read("cgroup.freeze"), "1\n");
  EXPECT_EQ(forged.read("cgroup.freeze"), "1\n");
}

TEST_F(ProcessSurvival, AgentGuardianAndJournalGone) {
  const TestCgroup of_others;
  of_others.write("cgroup.freeze", "1");
  const pid_t guards = stop_both();
  const auto clean = [&](std::size_t node) {
    return run_agent(
        {"clean", "--state-dir", fleet_[node].state_dir() + "/none", "--netns", fleet_[node].netns().name()});
  };
  EXPECT_EQ(clean(0).code, 0);
  EXPECT_TRUE(cgroup_.frozen()) << "its agent still lives";
  ASSERT_EQ(::kill(guards, SIGKILL), 0);
  fleet_[0].process().signal(SIGKILL);
  (void)fleet_[0].process().wait();
  EXPECT_EQ(clean(1).code, 0);
  EXPECT_TRUE(cgroup_.frozen()) << "it is another node's";
  EXPECT_THAT(clean(0).output, testing::HasSubstr(cgroup_.name() + " was paused: resumed"));
  EXPECT_TRUE(ticker_.runs_within(5s));
  EXPECT_TRUE(of_others.frozen());
}

TEST_F(ProcessSurvival, GuardianKilledOrStopped) {
  arm();
  pause();
  for (const int signal : {SIGKILL, SIGSTOP}) {
    ASSERT_TRUE(wait_until([&] { return guardian().has_value(); }));
    const pid_t first = *guardian();
    ASSERT_EQ(::kill(first, signal), 0);
    ASSERT_TRUE(wait_until([&] { return guardian().value_or(first) != first; })) << fleet_[0].log();
  }
  EXPECT_TRUE(cgroup_.frozen()) << "the run was not released meanwhile";
  fleet_[0].process().signal(SIGKILL);
  EXPECT_TRUE(ticker_.runs_within(5s));
}

// An agent that was stopped has lost its hold for good, even if it wakes up again.
TEST_F(ProcessSurvival, AgentStopped) {
  arm();
  pause();
  ASSERT_TRUE(wait_until([&] { return guardian().has_value(); }));
  fleet_[0].process().signal(SIGSTOP);
  const MonoTime stopped = mono_now();
  EXPECT_TRUE(ticker_.runs_within(10s));
  fmt::print("runs again {} ms after SIGSTOP\n", (mono_now() - stopped) / 1ms);
  fleet_[0].process().signal(SIGCONT);
  EXPECT_TRUE(wait_until([&] {
    return fleet_.heart(0).violations().find("guardian process has reverted the process faults") != std::string::npos;
  })) << fleet_.heart(0).violations();
  EXPECT_EQ(control(ProcessVerb::kPause).code(), kPrecondition);
  EXPECT_FALSE(cgroup_.frozen());
}

// The action is due while the agent is stopped, and must not be done once it wakes up.
TEST_F(ProcessSurvival, AgentStoppedBeforeItsInstant) {
  arm();
  pause();
  ASSERT_TRUE(wait_until([&] { return guardian().has_value(); }));
  TestCgroup later;
  Ticker other;
  later.add(other.process().pid());
  const MonoTime at = mono_now() + 3s;
  zonequake::LoadRequest load;
  *load.mutable_run() = fleet_.run();
  zonequake::ProcessRequest wish;
  add(wish, ProcessVerb::kPause, later.name())->set_at_mono_ns(to_ns(at));
  *load.mutable_processes() = wish.actions();
  ASSERT_EQ(fleet_[0].load(load).code(), kOk);
  fleet_[0].process().signal(SIGSTOP);
  EXPECT_TRUE(ticker_.runs_within(10s));
  std::this_thread::sleep_until(at);
  fleet_[0].process().signal(SIGCONT);
  ASSERT_TRUE(wait_until([&] { return !fleet_.heart(0).violations().empty(); }));
  EXPECT_FALSE(later.frozen());
  EXPECT_TRUE(other.runs_within(1s));
}

TEST_F(ProcessSurvival, AgentAndGuardianStoppedAndTheGuardianWakesUpFirst) {
  const pid_t stopped = stop_both();
  ASSERT_EQ(::kill(stopped, SIGCONT), 0);
  EXPECT_TRUE(ticker_.runs_within(10s));
}

TEST_F(ProcessSurvival, AgentAndGuardianStoppedAndTheAgentWakesUpFirst) {
  const pid_t stopped = stop_both();
  fleet_[0].process().signal(SIGCONT);
  EXPECT_TRUE(ticker_.runs_within(10s)) << fleet_[0].log();
  EXPECT_TRUE(wait_until([&] { return !fleet_.heart(0).violations().empty(); }));
  (void)::kill(stopped, SIGCONT);  // it must not outlive the test
}

// A container runtime, or the kernel when memory is short, kills a group's processes all at once.
TEST_F(ProcessSurvival, TheAgentsControlGroupKilled) {
  const TestCgroup service;
  service.add(fleet_[0].process().pid());
  arm();
  pause();
  ASSERT_TRUE(wait_until([&] { return guardian().has_value(); }));
  ASSERT_TRUE(wait_until([&] { return cgroup_of(*guardian()) == "/zonequake-guardian"; })) << cgroup_of(*guardian());
  service.write("cgroup.kill", "1");
  EXPECT_TRUE(ticker_.runs_within(5s));
  EXPECT_EQ(fleet_[0].process().wait(), 128 + SIGKILL);
  // The guardian's cgroup is removed when it is empty; other tests may have their guardians there.
  const std::string group = value_of(cgroup2_mount()) + "/zonequake-guardian";
  EXPECT_TRUE(
      wait_until([&] { return !std::filesystem::exists(group) || !read_file(group + "/cgroup.procs").empty(); }));
}

TEST_F(ProcessSurvival, TheGuardianIsEndedLastAndHasOneRight) {
  arm();
  give_cgroup_to_nobody();
  pause();
  ASSERT_TRUE(wait_until([&] { return guardian().has_value(); }));
  const auto read = [](pid_t process, const char* file) {
    return read_file(fmt::format("/proc/{}/{}", process, file));
  };
  const pid_t guards = *guardian();
  EXPECT_TRUE(wait_until([&] {
    return read(guards, "status").find("CapEff:\t0000000000000002\n") != std::string::npos;
  })) << read(guards, "status");
  // Some machines do not let root protect a process from the kernel's OOM killer.
  const pid_t child = ::fork();
  if (child == 0) ::_exit(protect_from_oom_killer() ? 1 : 0);
  int granted = 0;
  ASSERT_EQ(::waitpid(child, &granted, 0), child);
  EXPECT_EQ(read(guards, "oom_score_adj") == "-1000\n", granted != 0);
  EXPECT_NE(read(fleet_[0].process().pid(), "oom_score_adj"), "-1000\n");
  fleet_[0].process().signal(SIGKILL);
  EXPECT_TRUE(ticker_.runs_within(5s));
}

// Opening a pipe for writing blocks until it has a reader, as writing does on a disk that hangs.
TEST_F(ProcessSurvival, BeatsGoOnWhileTheJournalsDiskHangs) {
  arm();
  const std::string pipe = journal() + ".new";
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  zonequake::LoadRequest load;
  *load.mutable_run() = fleet_.run();
  zonequake::ProcessRequest wish;
  add(wish, ProcessVerb::kPause, cgroup_.name())->set_at_mono_ns(to_ns(mono_now() + 1h));
  *load.mutable_processes() = wish.actions();
  std::atomic<bool> loaded = false;
  std::jthread loading([&] {
    (void)fleet_[0].load(load);
    loaded = true;
  });
  const auto beats = [&] { return fleet_.heart(0).newest().sequence(); };
  const auto before = beats();
  EXPECT_TRUE(wait_until([&] { return beats() > before + 40; }, 8s)) << "two seconds of them";
  EXPECT_FALSE(loaded) << "nothing is scheduled that no journal has";
  const UniqueFd reader(::open(pipe.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  loading.join();
}

TEST_F(ProcessSurvival, ControllerGone) {
  arm({.lease = 600ms, .orphan = 900ms});
  pause();
  fleet_.stop_heart(0);
  EXPECT_TRUE(ticker_.runs_within(5s));
  EXPECT_TRUE(wait_until([&] { return fleet_[0].describe().reply.holder().empty(); }));
  EXPECT_FALSE(guardian());
}

TEST_F(ProcessSurvival, AgentReportedToEnd) {
  arm();
  pause();
  fleet_[0].process().signal(SIGTERM);
  EXPECT_EQ(fleet_[0].process().wait(), 0) << fleet_[0].log();
  EXPECT_TRUE(ticker_.runs_within(1s));
  EXPECT_THAT(fleet_[0].log(), testing::Not(testing::HasSubstr("guardian: ")));
}

TEST_F(ProcessSurvival, AHealResumesAndTakesNoMore) {
  arm();
  zonequake::LoadRequest load;
  *load.mutable_run() = fleet_.run();
  zonequake::ProcessRequest wish;
  add(wish, ProcessVerb::kPause, cgroup_.name())->set_at_mono_ns(to_ns(mono_now() + 200ms));
  *load.mutable_processes() = wish.actions();
  ASSERT_EQ(fleet_[0].load(load).code(), kOk);
  EXPECT_TRUE(wait_until([&] { return cgroup_.frozen(); }));
  zonequake::ProcessRequest query;
  *query.mutable_run() = fleet_.run();
  EXPECT_TRUE(wait_until([&] { return control(query).reply.results(0).done_mono_ns() > 0; }));
  ASSERT_EQ(fleet_[0].heal(fleet_.run()).code(), kOk);
  EXPECT_TRUE(ticker_.runs_within(1s));
  EXPECT_EQ(control(ProcessVerb::kPause).code(), kPrecondition);
  EXPECT_EQ(control(query).reply.results_size(), 2);
  const auto disarmed = fleet_[0].disarm(fleet_.run());
  EXPECT_EQ(disarmed.code(), kOk);
  EXPECT_EQ(disarmed.reply.other_changes_size(), 0);
  EXPECT_EQ(control(query).code(), kPrecondition);
}

TEST_F(ProcessSurvival, WhatBelongsToOtherUsersIsPausedAndStopped) {
  const TempDir dir;
  Child other({"setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "sleep", "1000"}, dir.path() + "/log");
  ASSERT_TRUE(wait_until([&] { return read_file(fmt::format("/proc/{}/comm", other.pid())) == "sleep\n"; }));
  cgroup_.add(other.pid());
  give_cgroup_to_nobody();
  fleet_.arm({.lease = 600ms, .orphan = 30s});
  pause();
  for (const ProcessVerb verb : {ProcessVerb::kResume, ProcessVerb::kStop}) {
    const auto answer = control(verb);
    ASSERT_EQ(answer.code(), kOk) << answer.status.error_message();
    ASSERT_EQ(answer.reply.results(0).error(), "");
  }
  ASSERT_TRUE(wait_until([&] { return cgroup_.processes() == 0; })) << "it was not stopped";
  EXPECT_EQ(other.wait(), 128 + SIGTERM);
}

TEST_F(ProcessSurvival, OnlyTheRunThatHoldsTheNodeAndNeverTheAgent) {
  zonequake::ProcessRequest early;
  add(early, ProcessVerb::kPause, cgroup_.name());
  EXPECT_EQ(control(early).code(), kPrecondition) << "the node is not armed";
  arm();
  zonequake::ProcessRequest other = early;
  other.mutable_run()->set_run("another");
  EXPECT_EQ(control(other).code(), kPrecondition);
  zonequake::ProcessRequest old = early;
  old.mutable_run()->set_epoch(fleet_.run().epoch() - 1);
  EXPECT_EQ(control(old).code(), kPrecondition);
  zonequake::ProcessRequest both = early;
  both.mutable_actions(0)->set_unit("x.service");
  EXPECT_EQ(control(both).code(), kInvalid);

  const TestCgroup home;
  home.add(fleet_[0].process().pid(), "agent");
  for (const auto& name : {home.name(), "/" + home.name() + "//agent/"}) {
    zonequake::ProcessRequest request;
    add(request, ProcessVerb::kKill, name);
    zonequake::LoadRequest load;
    *load.mutable_run() = fleet_.run();
    *load.mutable_processes() = request.actions();
    for (const auto& status : {control(request).status, fleet_[0].load(load).status}) {
      EXPECT_EQ(status.error_code(), kPrecondition);
      EXPECT_THAT(status.error_message(), testing::HasSubstr("contains the agent"));
    }
  }
  EXPECT_TRUE(ticker_.runs_within(1s));
  EXPECT_EQ(fleet_[0].describe().code(), kOk);
}

}  // namespace
}  // namespace zq::test
