// Assignment of process faults to agents and the controller, and the controller's own steps.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

#include "controller/run/agent_messages.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/run/processes/process_steps.h"
#include "controller/systems/files.h"
#include "tests/support/refusal.h"
#include "tests/support/zonequake.h"

namespace zq {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

Cluster two_nodes() {
  auto cluster = parse_cluster(R"(name = "real"
limits = { max_zones_cut = 9, quorum_loss = true, node_kills = true }
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", addresses = ["10.66.1.1"], agent = "unix:/run/a1.sock" },
        { name = "a2", addresses = ["10.66.1.2"], agent = "none" }]
[[system]]
name = "store"
kind = "etcd"
nodes = "zone:a"
endpoint = "http://{ip}:2379"
unit = "etcd.service"
[[hook]]
name = "power"
run = ["/bin/sh", "-c", "echo {name} {ip} {zone} off"]
undo = ["/bin/sh", "-c", "echo on"]
timeout = "2s"
)",
                               "cluster.toml");
  if (!cluster) ADD_FAILURE() << cluster.error().message;
  return std::move(*cluster);
}

ProcessStep step(ProcessVerb verb, std::vector<NodeId> nodes) {
  return {.verb = verb, .nodes = std::move(nodes), .system = {}, .hook = {}, .at = seconds(1), .undo_at = seconds(5)};
}

ProcessStep hook_step(std::vector<NodeId> nodes) {
  ProcessStep result = step(ProcessVerb::kKill, std::move(nodes));
  result.hook = "power";
  return result;
}

FindTargets cgroup_of_node() {
  return [](NodeId node, const std::string&) -> Result<std::vector<ProcessTarget>> {
    if (node == 1) return std::vector<ProcessTarget>{};
    return std::vector<ProcessTarget>{{.unit = {}, .cgroup = "zonequake/c/nodes/a1"}};
  };
}

// A testbed that runs processes on a1 only.
FindTargets only_on_a1() {
  return [](NodeId node, const std::string& system) -> Result<std::vector<ProcessTarget>> {
    if (node == 1) return fail(ErrorCode::kNotFound, "the testbed runs no process there");
    return cgroup_of_node()(node, system);
  };
}

TEST(ProcessSchedule, AgentsOfARealClusterStopAndStartUnitsAtTheirInstants) {
  const Cluster cluster = two_nodes();
  Plan plan;
  plan.processes = {step(ProcessVerb::kKill, {0})};
  const auto schedule = schedule_processes(cluster, plan, false, targets_of_systems(cluster));
  ASSERT_TRUE(schedule) << schedule.error().message;
  EXPECT_THAT(schedule->controller, IsEmpty());
  // The node's containers, and the unit.
  ASSERT_THAT(schedule->agents, SizeIs(4));
  for (const std::size_t i : {0U, 2U}) {
    EXPECT_EQ(schedule->agents[i].verb, ProcessVerb::kKill);
    EXPECT_EQ(schedule->agents[i].target.unit, i == 0 ? "" : "etcd.service");
    EXPECT_EQ(schedule->agents[i].at, Nanos{seconds(1)});
    EXPECT_EQ(schedule->agents[i + 1].verb, ProcessVerb::kStart);
    EXPECT_EQ(schedule->agents[i + 1].at, Nanos{seconds(5)});
  }

  plan.groups = {{0, 1}};
  plan.schedules.resize(2);
  plan.schedules[1].node = 1;
  const std::vector<ClockEstimate> clocks{{.offset = seconds(100), .uncertainty = {}}, {}};
  const auto requests = load_requests(plan, {}, mono_from_ns(0) + seconds(10), clocks, schedule->agents);
  ASSERT_EQ(requests[0].processes_size(), 4);
  EXPECT_EQ(requests[0].processes(2).unit(), "etcd.service");
  EXPECT_EQ(requests[0].processes(2).at_mono_ns(), Nanos{seconds(111)}.count());
  EXPECT_EQ(requests[1].processes_size(), 0);
}

TEST(ProcessSchedule, AKillOfOneSystemSparesTheNodesContainers) {
  const Cluster cluster = two_nodes();
  Plan plan;
  plan.processes = {step(ProcessVerb::kKill, {0})};
  plan.processes[0].system = "store";
  const auto schedule = schedule_processes(cluster, plan, false, targets_of_systems(cluster));
  ASSERT_TRUE(schedule) << schedule.error().message;
  ASSERT_THAT(schedule->agents, SizeIs(2));
  for (const AgentStep& agent : schedule->agents) EXPECT_EQ(agent.target.unit, "etcd.service");
}

// Masters and agents of Mesos are different services on DC/OS.
TEST(ProcessSchedule, AUnitCanDependOnTheNodesRole) {
  const auto cluster = parse_cluster(R"(name = "real"
limits = { max_zones_cut = 9, quorum_loss = true, node_kills = true }
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["master"], addresses = ["10.66.1.1"], agent = "unix:/run/a1.sock" },
        { name = "a2", roles = ["agent"], addresses = ["10.66.1.2"], agent = "unix:/run/a2.sock" }]
[[system]]
name = "mesos"
kind = "mesos"
nodes = "role:master | role:agent"
endpoint = "http://{ip}:5050"
unit = { master = "dcos-mesos-master.service", agent = "dcos-mesos-slave.service" }
)",
                                     "cluster.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  Plan plan;
  plan.processes = {step(ProcessVerb::kRestart, {0, 1})};
  const auto schedule = schedule_processes(*cluster, plan, false, targets_of_systems(*cluster));
  ASSERT_TRUE(schedule) << schedule.error().message;
  ASSERT_THAT(schedule->agents, SizeIs(2));
  EXPECT_EQ(schedule->agents[0].target.unit, "dcos-mesos-master.service");
  EXPECT_EQ(schedule->agents[1].target.unit, "dcos-mesos-slave.service");
}

TEST(ProcessSchedule, ATestbedStartsAgainWhatItsAgentsKill) {
  const Cluster cluster = two_nodes();
  Plan plan;
  plan.processes = {step(ProcessVerb::kKill, {0, 1}), step(ProcessVerb::kPause, {0})};
  const auto schedule = schedule_processes(cluster, plan, true, cgroup_of_node());
  ASSERT_TRUE(schedule) << schedule.error().message;
  ASSERT_THAT(schedule->agents, SizeIs(3));  // kill, pause, resume: all of a1
  EXPECT_EQ(schedule->agents[0].target.cgroup, "zonequake/c/nodes/a1");
  EXPECT_EQ(schedule->agents[2].verb, ProcessVerb::kResume);
  ASSERT_THAT(schedule->controller, SizeIs(3));
  EXPECT_EQ(schedule->controller[0].name, "kill");  // a2 has no agent that could
  EXPECT_EQ(schedule->controller[0].node, 1U);
  EXPECT_EQ(schedule->controller[1].name, "start");
  EXPECT_FALSE(schedule->controller[1].undoes);
  EXPECT_EQ(schedule->controller[1].since, Nanos{seconds(1)});
  EXPECT_EQ(schedule->controller[2].undoes, 0U);
}

TEST(ProcessSchedule, OnlyANodeWithADiskAndAnAgentStallsOrLosesWrites) {
  const Cluster cluster = two_nodes();
  const auto verbs = [&](const ProcessStep& planned, const std::string& disk) {
    Plan plan;
    plan.processes = {planned};
    const auto schedule =
        schedule_processes(cluster, plan, true, cgroup_of_node(), [&](const std::string&) { return disk; });
    if (!schedule) return std::string("refused");
    std::string text;
    for (const AgentStep& action : schedule->agents)
      text += fmt::format("{}({})", to_string(action.verb), action.target.disk);
    for (const ControllerStep& action : schedule->controller) text += action.name;
    return text;
  };
  EXPECT_EQ(verbs(step(ProcessVerb::kDiskStall, {0}), "/d"), "disk-stall(/d)disk-thaw(/d)");
  EXPECT_EQ(verbs(step(ProcessVerb::kDiskStall, {0}), ""), "refused");
  EXPECT_EQ(verbs(step(ProcessVerb::kDiskStall, {1}), "/d"), "refused");
  ProcessStep down = step(ProcessVerb::kKill, {0});
  EXPECT_EQ(verbs(down, "/d"), "kill()start");
  down.loses_power = true;
  EXPECT_EQ(verbs(down, "/d"), "power-off(/d)start");
  EXPECT_EQ(verbs(down, ""), "kill()start");
}

TEST(ProcessSchedule, AFaultThatWouldMeetNoProcessIsRefused) {
  const Cluster cluster = two_nodes();
  for (const ProcessVerb verb : {ProcessVerb::kKill, ProcessVerb::kStop, ProcessVerb::kRestart, ProcessVerb::kPause}) {
    Plan plan;
    plan.processes = {step(verb, {1})};
    const auto idle = schedule_processes(cluster, plan, true, only_on_a1());
    ASSERT_FALSE(idle) << to_string(verb);
    EXPECT_THAT(message_with_code(idle.error()), test::is_refusal(RefusalCode::kWrongSelection, "a2"));
    plan.processes = {step(verb, {0, 1})};
    const auto partial = schedule_processes(cluster, plan, true, only_on_a1());
    ASSERT_TRUE(partial) << partial.error().message;
    EXPECT_THAT(partial->agents, Each(Field(&AgentStep::node, 0U)));
    EXPECT_THAT(partial->controller, Each(Field(&ControllerStep::node, 0U)));
  }
}

TEST(ProcessSchedule, UncontrollableNodesAreRefused) {
  const Cluster cluster = two_nodes();
  Plan plan;
  plan.processes = {step(ProcessVerb::kPause, {1})};
  const auto agentless = schedule_processes(cluster, plan, false, targets_of_systems(cluster));
  ASSERT_FALSE(agentless);
  EXPECT_THAT(message_with_code(agentless.error()),
              test::is_refusal(RefusalCode::kFaultNotEnforceable, "a2", "[[hook]]"));
  EXPECT_FALSE(schedule_processes(cluster, plan, true, cgroup_of_node()));
  // `discover` writes systems without a unit.
  Cluster unnamed = cluster;
  unnamed.systems[0].units.clear();
  plan.processes = {step(ProcessVerb::kKill, {0})};
  const auto nameless = schedule_processes(unnamed, plan, false, targets_of_systems(unnamed));
  ASSERT_FALSE(nameless) << "a system that went on would not be down";
  EXPECT_THAT(message_with_code(nameless.error()),
              test::is_refusal(RefusalCode::kFaultNotEnforceable, "unit = ", "'store'", "cluster.toml:9:1"));
  plan.processes = {hook_step({1})};
  EXPECT_TRUE(schedule_processes(cluster, plan, false, targets_of_systems(cluster)));
  plan.processes[0].hook = "nothing";
  EXPECT_FALSE(schedule_processes(cluster, plan, false, targets_of_systems(cluster)));
}

// Hooks, run for real.
class Hooks : public ::testing::Test {
 protected:
  std::unique_ptr<ProcessSteps> steps(std::vector<std::string> run, std::vector<std::string> undo,
                                      milliseconds timeout = seconds(5), Nanos undo_at = std::chrono::hours(1)) {
    cluster_ = two_nodes();
    cluster_.hooks[0].run = std::move(run);
    cluster_.hooks[0].undo = std::move(undo);
    cluster_.hooks[0].timeout = timeout;
    Plan plan;
    ProcessStep hook = hook_step({0});
    hook.at = Nanos{0};
    hook.undo_at = undo_at;
    plan.processes = {hook};
    auto schedule = schedule_processes(cluster_, plan, false, targets_of_systems(cluster_));
    if (!schedule) ADD_FAILURE() << schedule.error().message;
    return std::make_unique<ProcessSteps>(
        cluster_, real_clock, site_, std::move(schedule->controller), mono_now(),
        ProcessSteps::Log{.put = [this](const ProcessRecord& record) { reported_.push_back(record); },
                          .is_written = [this] { return disk_writes_; }});
  }

  static void pause() { std::this_thread::sleep_for(milliseconds(5)); }

  Status run_until_reported(ProcessSteps& steps, std::size_t records) {
    const MonoTime deadline = mono_now() + seconds(20);
    Status status;
    while (status && reported_.size() < records && mono_now() < deadline) {
      status = steps.take_due(mono_now());
      pause();
    }
    if (status) status = steps.take_due(mono_now());
    return status;
  }

  Cluster cluster_;
  Site site_;
  std::vector<ProcessRecord> reported_;
  bool disk_writes_ = true;
};

TEST_F(Hooks, AWitnessMustFailBeforeItsHookAndSucceedBeforeItsUndo) {
  const auto passes = [&](const char* name, const char* witness, Nanos time_left) {
    cluster_ = two_nodes();
    cluster_.hooks[0].witness = {"/bin/sh", "-c", witness};
    Plan plan;
    plan.processes = {hook_step({0})};
    const auto schedule = schedule_processes(cluster_, plan, false, targets_of_systems(cluster_));
    ControllerStep trial = *std::ranges::find(schedule->controller, name, &ControllerStep::name);
    EXPECT_LT(trial.at, trial.trial->until);
    trial.at = {};
    trial.undoes.reset();
    trial.trial->until = time_left;
    reported_.clear();
    ProcessSteps steps(cluster_, real_clock, site_, {trial}, mono_now(),
                       {.put = [this](const ProcessRecord& record) { reported_.push_back(record); },
                        .is_written = [] { return true; }});
    const bool passed = run_until_reported(steps, 2).has_value();
    EXPECT_THAT(reported_, SizeIs(2));
    return passed;
  };
  EXPECT_FALSE(passes("hook power precheck", "true", seconds(60)));
  EXPECT_TRUE(passes("hook power precheck", "false", seconds(60)));
  EXPECT_TRUE(passes("hook power precheck", "sleep 60", Nanos{0})) << "it waits for the effect";
  EXPECT_TRUE(passes("hook power recheck", "true", seconds(60)));
  EXPECT_FALSE(passes("hook power recheck", "false", seconds(60)));
}

// Secrets reach the program and nothing else: not the record, and not where the program prints them.
TEST_F(Hooks, GetSecretsByReferenceThatNoRecordHolds) {
  const std::string file = testing::TempDir() + "zq-hook-secret-a1";
  std::ofstream(file) << "of-the-file\n";
  ::setenv("ZQ_HOOK_SECRET", "of the variable", 1);
  cluster_ = two_nodes();
  ControllerStep step{.node = 0,
                      .name = "hook power",
                      .argv = {"/bin/sh", "-c", "echo \"$0, $1, $PW\"; [ \"$0$1$PW\" = \"$EXPECTED\" ]",
                               "env:ZQ_HOOK_SECRET", "--key=file:" + file},
                      .env = {{"PW", "file:" + file}, {"EXPECTED", "of the variable--key=of-the-fileof-the-file"}},
                      .timeout = seconds(5)};
  std::vector<std::string> words = step.argv;
  words.push_back(step.env.at("PW"));
  ASSERT_TRUE(step.secrets.read(words));
  ProcessSteps steps(
      cluster_, real_clock, site_, {step}, mono_now(),
      {.put = [this](const ProcessRecord& record) { reported_.push_back(record); }, .is_written = [] { return true; }});
  ASSERT_TRUE(run_until_reported(steps, 2));
  EXPECT_EQ(reported_[1].error, "");
  EXPECT_EQ(reported_[1].output, "[redacted], --key=[redacted], [redacted]");
  EXPECT_THAT(reported_[1].target, HasSubstr("env:ZQ_HOOK_SECRET --key=file:" + file));
  std::filesystem::remove(file);
  ::unsetenv("ZQ_HOOK_SECRET");
  EXPECT_THAT(Secrets().read({"env:ZQ_HOOK_SECRET"}).error().message,
              HasSubstr("the environment variable ZQ_HOOK_SECRET is not set; export it"));
}

TEST_F(Hooks, KeepTheirWitnessWhileAnotherStepWaitsForTheDisk) {
  cluster_ = two_nodes();
  const ControllerStep hook{.node = 0, .name = "hook power", .argv = {"/bin/true"}, .timeout = seconds(20)};
  ControllerStep witness = hook, later = hook;
  witness.undoes = std::size_t{0};
  later.at = milliseconds(1);
  const MonoTime start = mono_now();
  bool is_written = true;
  ProcessSteps steps(cluster_, real_clock, site_, {hook, witness, later}, start,
                     {.put = [](const ProcessRecord&) {}, .is_written = [&is_written] { return is_written; }});
  ASSERT_TRUE(steps.take_due(start));
  is_written = false;
  while (!steps.records()[0].done_mono_ns) {  // the hook's timeout bounds this
    ASSERT_TRUE(steps.take_due(start + later.at));
    pause();
  }
  is_written = true;
  ASSERT_TRUE(steps.take_due(start + later.at));
  EXPECT_TRUE(steps.records()[1].began_mono_ns);
}

TEST_F(Hooks, ThatFailAreReportedWithoutTheirPasswords) {
  cluster_ = two_nodes();
  const ControllerStep step{.node = 0,
                            .name = "hook power",
                            .argv = {"/bin/sh", "-c", "echo power --password hunter$((1 + 1)); exit 1"},
                            .timeout = seconds(5)};
  ProcessSteps steps(
      cluster_, real_clock, site_, {step}, mono_now(),
      {.put = [this](const ProcessRecord& record) { reported_.push_back(record); }, .is_written = [] { return true; }});
  const Status failed = run_until_reported(steps, 2);
  ASSERT_FALSE(failed);
  EXPECT_EQ(reported_.back().output, "power --password [redacted]");
  EXPECT_THAT(failed.error().message, testing::Not(HasSubstr("hunter2")));
}

TEST_F(Hooks, RunWithTheNodesNamesAndAreUndoneEarlyToo) {
  const auto hooks =
      steps({"sh", "-c", "echo {name} {ip} {zone} {cluster}; echo off >&2"}, {"/bin/sh", "-c", "echo on {name}"});
  ASSERT_TRUE(run_until_reported(*hooks, 2));
  ASSERT_THAT(reported_, SizeIs(2));  // before and after
  EXPECT_TRUE(reported_[0].began_mono_ns);
  EXPECT_FALSE(reported_[0].done_mono_ns);
  EXPECT_EQ(reported_[0].undo, "/bin/sh -c echo on a1");
  EXPECT_EQ(reported_[1].output, "a1 10.66.1.1 a real off");
  EXPECT_EQ(reported_[1].error, "");
  hooks->undo_all(pause);
  ASSERT_THAT(reported_, SizeIs(4));
  EXPECT_TRUE(reported_[3].heals);
  EXPECT_EQ(reported_[3].step, "hook power undo");
  EXPECT_EQ(reported_[3].output, "on a1");
  EXPECT_THAT(hooks->take_problems(), IsEmpty());
  hooks->undo_all(pause);  // once is enough
  EXPECT_THAT(reported_, SizeIs(4));
}

TEST_F(Hooks, OneThatHangsIsKilledWithWhatItStarted) {
  const auto hooks = steps({"/bin/sh", "-c", "sleep 1000 & sleep 1000"}, {"/bin/true"}, milliseconds(300));
  const Status status = run_until_reported(*hooks, 2);
  ASSERT_FALSE(status);
  EXPECT_THAT(status.error().message, HasSubstr("timed out after 300ms and was killed"));
  hooks->undo_all(pause);
  EXPECT_EQ(reported_.back().step, "hook power undo");
}

TEST_F(Hooks, OneThatStillRunsIsEndedBeforeItsUndoStarts) {
  const std::string file = fmt::format("{}zq-hook-{}", testing::TempDir(), ::getpid());
  for (const std::string prelude : {"", "trap '' TERM; "}) {
    reported_.clear();
    const auto hooks = steps({"/bin/sh", "-c", prelude + "echo $$ >$0.new; mv $0.new $0; sleep 1000", file},
                             {"/bin/sh", "-c", "! kill -0 $(cat $0)", file}, std::chrono::hours(1));
    ASSERT_TRUE(hooks->take_due(mono_now()));
    ASSERT_TRUE(e2e::eventually(seconds(20), [&] { return std::filesystem::exists(file); }));
    hooks->begin_undo();
    ASSERT_THAT(reported_, SizeIs(3));
    EXPECT_NE(reported_[1].error, "") << "a hook that did not finish proves nothing";
    EXPECT_TRUE(reported_[2].heals);
    hooks->undo_all(pause);
    EXPECT_THAT(hooks->take_problems(), IsEmpty());
    std::filesystem::remove(file);
  }
}

TEST_F(Hooks, WhatLeftTheirProcessGroupIsEndedToo) {
  const std::string file = fmt::format("{}zq-hook-child-{}", testing::TempDir(), ::getpid());
  for (const std::string wrapper : {"timeout 60", "setsid -w"}) {
    const std::string script =
        wrapper + " sh -c 'trap : TERM; echo $$ >$0.new; mv $0.new $0; sleep 30; sleep 30' $0; true";
    const auto hooks =
        steps({"/bin/sh", "-c", script, file},
              {"/bin/sh", "-c", "! grep -s '^State:.[RSD]' /proc/$(cat $0)/status", file}, std::chrono::hours(1));
    ASSERT_TRUE(hooks->take_due(mono_now()));
    ASSERT_TRUE(e2e::eventually(seconds(20), [&] { return std::filesystem::exists(file); }));
    hooks->undo_all(pause);
    EXPECT_THAT(hooks->take_problems(), IsEmpty()) << wrapper;
    std::filesystem::remove(file);
  }
}

TEST_F(Hooks, FailuresAreReportedAndAFailedUndoSaysWhatToDo) {
  const auto hooks = steps({"/bin/sh", "-c", "exit 3"}, {"/nowhere/power", "{name}", "on"});
  const Status status = run_until_reported(*hooks, 2);
  ASSERT_FALSE(status);
  EXPECT_THAT(status.error().message, HasSubstr("exit code 3"));
  hooks->undo_all(pause);
  EXPECT_THAT(hooks->take_problems(), ElementsAre(HasSubstr("halt` tries it again: /nowhere/power a1 on")));
}

TEST_F(Hooks, NoneIsTakenBeforeItsRecordIsOnDisk) {
  disk_writes_ = false;
  const auto hooks = steps({"/bin/true"}, {"/bin/true"});
  EXPECT_TRUE(hooks->take_due(mono_now()));
  ASSERT_THAT(reported_, SizeIs(1));
  EXPECT_TRUE(reported_[0].began_mono_ns);  // the next controller must find it after a crash
  const Status status = hooks->take_due(mono_now() + seconds(3));
  ASSERT_FALSE(status);
  EXPECT_THAT(status.error().message, HasSubstr("skipped because"));
  hooks->undo_all(pause);
  ASSERT_THAT(reported_, SizeIs(2));
  EXPECT_FALSE(reported_[1].began_mono_ns);
}

TEST_F(Hooks, AreUndoneAfterTheyWereTakenHoweverLateTheRecordIs) {
  disk_writes_ = false;
  const auto hooks = steps({"/bin/true"}, {"/bin/echo", "on"}, seconds(5), Nanos{0});
  EXPECT_TRUE(hooks->take_due(mono_now()));
  EXPECT_THAT(reported_, SizeIs(1));  // both are due, and the step waits for its record
  disk_writes_ = true;
  ASSERT_TRUE(run_until_reported(*hooks, 4));
  ASSERT_THAT(reported_, SizeIs(4));
  EXPECT_EQ(reported_[3].output, "on");
}

TEST_F(Hooks, AreUndoneWhileTheDiskHangs) {
  const auto hooks = steps({"/bin/true"}, {"/bin/echo", "on"});
  ASSERT_TRUE(run_until_reported(*hooks, 2));
  disk_writes_ = false;
  hooks->undo_all(pause);
  ASSERT_THAT(reported_, SizeIs(4));
  EXPECT_EQ(reported_[3].output, "on");
}

// Steps are replaced when the leader moves before a later phase.
TEST_F(Hooks, OthersInTheirPlaceLeaveWhatHasBegun) {
  const auto hooks = steps({"/bin/echo", "{name}"}, {"/bin/echo", "on", "{name}"});
  ASSERT_TRUE(run_until_reported(*hooks, 2));
  Plan plan;
  ProcessStep first = hook_step({0}), second = hook_step({1});
  first.at = Nanos{0};
  first.undo_at = std::chrono::hours(2);
  second.at = std::chrono::hours(1);
  second.undo_at = std::chrono::hours(3);
  plan.processes = {second, first};
  auto schedule = schedule_processes(cluster_, plan, false, targets_of_systems(cluster_));
  ASSERT_TRUE(schedule);
  hooks->replace(std::move(schedule->controller));
  ASSERT_TRUE(hooks->take_due(mono_now()));
  EXPECT_THAT(reported_, SizeIs(2)) << "it is not taken again";
  ASSERT_TRUE(hooks->take_due(mono_now() + std::chrono::minutes(61)));
  ASSERT_TRUE(run_until_reported(*hooks, 4));
  hooks->undo_all(pause);
  std::vector<std::string> outputs;
  for (const ProcessRecord& record : reported_) {
    if (record.done_mono_ns) outputs.push_back(record.output);
  }
  EXPECT_THAT(outputs, testing::UnorderedElementsAre("a1", "a2", "on a1", "on a2"));
  EXPECT_THAT(hooks->take_problems(), IsEmpty());
}

TEST_F(Hooks, OfANodeAreProvenUndoneWhileTheRunGoesOn) {
  const std::string off = fmt::format("{}zq-hook-off-{}", testing::TempDir(), ::getpid());
  cluster_ = two_nodes();
  cluster_.hooks[0].run = {"touch", off};
  cluster_.hooks[0].undo = {"true"};
  cluster_.hooks[0].witness = {"sh", "-c", "test -e $0 || exit 3", off};
  Plan plan;
  plan.processes = {hook_step({0})};
  plan.processes[0].at = Nanos{0};
  plan.processes[0].undo_at = std::chrono::hours(1);
  std::vector<ControllerStep> planned = schedule_processes(cluster_, plan, false, {}).value().controller;
  ASSERT_TRUE(prepare_hooks(cluster_, planned));
  const std::string record = std::ranges::find(planned, "hook power", &ControllerStep::name)->undo_record;
  ProcessSteps hooks(cluster_, real_clock, site_, planned, mono_now(),
                     {.put = [](const ProcessRecord&) {}, .is_written = [] { return true; }});
  ASSERT_TRUE(e2e::eventually(seconds(60), [&] { return hooks.take_due(mono_now()) && hooks.are_in_force(); }));
  hooks.undo_all(pause, ProcessSteps::Await::kAllButNodeWitnesses);
  EXPECT_TRUE(std::filesystem::exists(record));
  std::filesystem::remove(off);
  hooks.undo_all(pause);
  EXPECT_THAT(hooks.take_problems(), IsEmpty());
  EXPECT_FALSE(std::filesystem::exists(record));
}

TEST_F(Hooks, WhatNeverBeganIsNotUndone) {
  const auto hooks = steps({"/bin/true"}, {"/bin/true"});
  hooks->undo_all(pause);
  EXPECT_THAT(reported_, IsEmpty());
}

}  // namespace
}  // namespace zq
