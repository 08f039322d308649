// Process faults (pause, kill and restart on time), hooks, the message about a pending undo after a crash, and the
// report of `zonequake agents doctor`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::AnyOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The bare cluster with a process on every node, and a hook that leaves a mark.
class Processes : public ::testing::Test {
 protected:
  Processes() {
    folder_ = std::filesystem::temp_directory_path() /
              ("zq-process-" + std::to_string(::getpid()) + "-" + std::to_string(++counter_));
    std::filesystem::create_directories(folder_);
    std::ofstream(folder_ / "recipe.toml") << R"([[process]]
name = "sleeper"
on = "all"
command = ["/bin/sleep", "1000"]
)";
  }
  ~Processes() override {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  [[nodiscard]] std::function<void(std::string&)> edit(const std::string& hook = "") const {
    return [recipe = (folder_ / "recipe.toml").string(), hook](std::string& text) {
      const std::string key = "recipe = \"";
      const std::size_t from = text.find(key) + key.size();
      text.replace(from, text.find('"', from) - from, recipe);
      text += hook;
    };
  }
  [[nodiscard]] std::string mark() const { return (folder_ / "mark").string(); }
  [[nodiscard]] std::string hook(const std::string& run) const {
    return "\n[[hook]]\nname = \"power\"\nrun = [\"/bin/sh\", \"-c\", \"" + run +
           "\"]\nundo = [\"/bin/sh\", \"-c\", \"rm " + mark() + "\"]\ntimeout = \"5s\"\n" +
           "witness = [\"/usr/bin/test\", \"-e\", \"" + mark() + "\"]\n";
  }

  static std::string experiment(const std::string& phases) {
    return "title = \"Processes\"\ncaveat = \"T1-C1\"\n[limits]\nquorum_loss = true\n[[phase]]\nname = "
           "\"baseline\"\nlasts = "
           "\"3s\"\n" +
           phases +
           "[[phase]]\nname = \"recovery\"\nlasts = \"4s\"\n[[expect]]\nid = \"healed\"\nduring = "
           "\"recovery\"\neventually = \"min(net.reachable) == 1\"\nwithin = \"4s\"\n";
  }

  static inline int counter_ = 0;
  std::filesystem::path folder_;
};

TEST_F(Processes, PauseZoneDownAndHooksHappenAtTheirTimesAndAreUndone) {
  Workspace work("bare-3x2.toml", edit(hook("echo {name} > " + mark())));
  const std::string phases = R"([[phase]]
name = "paused"
lasts = "4s"
[[phase.fault]]
kind = "pause"
nodes = "zone:b"
lasts = "3s"
[[phase]]
name = "dark"
lasts = "5s"
[[phase.fault]]
kind = "zone-down"
nodes = "zone:c"
[[phase.fault]]
kind = "hook"
hook = "power"
nodes = "node:a1"
after = "1s"
)";
  auto command = work.run_command(work.file("e.toml", experiment(phases)), {"--keep"});
  const std::filesystem::path state = std::filesystem::path(work.db()).parent_path();
  command.insert(command.begin(), {"/usr/bin/env", "XDG_STATE_HOME=" + state.string()});
  const auto done = run_to_end(command, seconds(120));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_THAT(read_file(state / "zonequake/audit.log").value_or(""),
              testing::AllOf(testing::ContainsRegex(R"(hook power on a1"[^}]*"due")"),
                             testing::ContainsRegex(R"(hook power undo on a1"[^}]*"done")")));
  const Store store = work.store();
  std::map<std::string, std::set<std::string>> steps;  // step -> nodes
  for (const ProcessRecord& process : value_of(store.processes(1))) {
    EXPECT_EQ(process.error, "") << process.node << " " << process.step;
    ASSERT_TRUE(process.began_mono_ns && process.done_mono_ns) << process.node << " " << process.step;
    // The run passed, so no agent's step was late. Clocks of nodes are known to some milliseconds.
    EXPECT_GT(*process.began_mono_ns - process.planned_mono_ns, -100'000'000) << process.node << " " << process.step;
    steps[process.step].insert(process.node);
  }
  EXPECT_EQ(steps["pause"], (std::set<std::string>{"b1", "b2"}));
  EXPECT_EQ(steps["resume"], (std::set<std::string>{"b1", "b2"}));
  EXPECT_EQ(steps["kill"], (std::set<std::string>{"c1", "c2"}));
  EXPECT_EQ(steps["start"], (std::set<std::string>{"c1", "c2"}));
  EXPECT_EQ(steps["hook power"], (std::set<std::string>{"a1"}));
  EXPECT_EQ(steps["hook power undo"], (std::set<std::string>{"a1"}));
  EXPECT_FALSE(std::filesystem::exists(mark()));
  const auto status = run_to_end({zonequake(), "testbed", "status", "--cluster", work.cluster_file()}, seconds(20));
  EXPECT_EQ(status.exit_code, 0) << status.out;  // all of it runs again
}

TEST_F(Processes, AreUndoneWhereTheFaultsEndEarly) {
  Workspace work("bare-3x2.toml", edit(hook("echo {name} > " + mark())));
  const std::string phases = R"([[phase]]
name = "off"
lasts = "100s"
until = "min(net.reachable) == 1"
[[phase.fault]]
kind = "pause"
nodes = "zone:b"
[[phase.fault]]
kind = "kill"
nodes = "zone:c"
[[phase.fault]]
kind = "hook"
hook = "power"
nodes = "node:a1"
)",
                    whole = R"([[expect]]
id = "paths-stay"
during = "off"
eventually = "min(net.reachable) == 1"
within = "10s"
)";
  const std::string file = work.file("e.toml", experiment(phases) + whole);
  const auto done = run_to_end(work.run_command(file), seconds(90));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  const Store store = work.store();
  std::map<std::string, std::size_t> steps;
  for (const ProcessRecord& process : value_of(store.processes(1))) {
    EXPECT_EQ(process.error, "") << process.node << " " << process.step;
    EXPECT_TRUE(process.done_mono_ns) << process.node << " " << process.step;
    ++steps[process.step];
  }
  EXPECT_EQ(steps, (std::map<std::string, std::size_t>{{"pause", 2},
                                                       {"resume", 2},
                                                       {"kill", 2},
                                                       {"start", 2},
                                                       {"hook power", 1},
                                                       {"hook power precheck", 1},
                                                       {"hook power recheck", 1},
                                                       {"hook power witness", 1},
                                                       {"hook power undo", 1}}));
  EXPECT_FALSE(std::filesystem::exists(mark()));
}

TEST_F(Processes, AHookWithoutAnEffectDoesNotPass) {
  const std::string phases = R"([[phase]]
name = "off"
lasts = "3s"
[[phase.fault]]
kind = "hook"
hook = "power"
nodes = "node:a1"
)";
  for (const auto& [witness, reason] : {std::pair("", "hook power ran for a1, but nothing showed an effect"),
                                        std::pair("witness = [\"/bin/false\"]\n", "hook power witness on a1 failed"),
                                        std::pair("witness = [\"/bin/true\"]\n", "succeeds before the hook runs")}) {
    Workspace work("bare-3x2.toml",
                   edit(std::string("\n[[hook]]\nname = \"power\"\nrun = [\"/bin/true\"]\n") + witness));
    const auto done = run_to_end(work.run_command(work.file("e.toml", experiment(phases))), seconds(90));
    EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
    EXPECT_THAT(value_of(work.store().run(1)).reason, HasSubstr(reason));
  }
}

TEST_F(Processes, AHookPassesOnlyIfItsUndoEndsItsEffect) {
  for (const bool undoes : {true, false}) {
    // After the undo, this witness waits for longer than the recovery lasts.
    Workspace work("bare-3x2.toml", edit(fmt::format(R"(
[[hook]]
name    = "power"
run     = ["/bin/touch", "{0}"]
undo    = ["/bin/{1}", "{0}"]
witness = ["/bin/sh", "-c", "until [ -e {0} ]; do sleep 0.1; done"]
timeout = "{2}"
)",
                                                     mark(), undoes ? "rm" : "true", undoes ? "10s" : "2s")));
    auto command = work.run_command(work.file("e.toml", experiment(R"([[phase]]
name = "off"
lasts = "3s"
[[phase.fault]]
kind = "hook"
hook = "power"
nodes = "node:a1"
)")));
    const std::filesystem::path state = std::filesystem::path(work.db()).parent_path();
    command.insert(command.begin(), {"/usr/bin/env", "XDG_STATE_HOME=" + state.string()});
    const auto done = run_to_end(command, seconds(120));
    EXPECT_EQ(done.exit_code, undoes ? 0 : 2) << done.out << done.err;
    EXPECT_EQ(std::filesystem::is_empty(state / "zonequake/undo" / work.name()), undoes);
    if (undoes) continue;
    EXPECT_THAT(value_of(work.store().run(1)).reason, HasSubstr("hook power undo on a1 failed"));
  }
}

// The agent's guardian restores the processes, which the controller cannot know.
TEST_F(Processes, OfAStoppedAgentRunAgainAndTheRunReportsThemAsUnknown) {
  Workspace work("bare-3x2.toml", edit());
  const std::string file = work.file("e.toml", experiment(R"([[phase]]
name = "paused"
lasts = "60s"
[[phase.fault]]
kind = "pause"
nodes = "zone:b"
)"));
  const std::string node = "zonequake/" + work.name() + "/nodes/b1";
  const auto is_paused = [&] {
    std::string state;
    std::ifstream(value_of(cgroup2_mount()) + "/" + node + "/cgroup.freeze") >> state;
    return state == "1";
  };
  Running run(work.run_command(file));
  ASSERT_TRUE(eventually(seconds(60), is_paused)) << run.output();
  const pid_t agent = work.agent_pid("b1");
  ASSERT_GT(agent, 0);
  ::kill(agent, SIGSTOP);
  EXPECT_TRUE(eventually(seconds(10), [&] { return !is_paused(); }));
  const auto done = run.wait(seconds(90));
  ::kill(agent, SIGCONT);
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  EXPECT_THAT(value_of(work.store().run(1)).reason, HasSubstr("may still be stopped: cgroup " + node + " on b1"));
}

TEST_F(Processes, UndoIsDoneOnInterruptAndByAHaltAfterACrash) {
  Workspace work("bare-3x2.toml", edit(hook("touch " + mark())));
  const std::string file = work.file("e.toml", experiment(R"([[phase]]
name = "off"
lasts = "60s"
[[phase.fault]]
kind = "hook"
hook = "power"
nodes = "node:a1"
)"));
  const auto marked = [&] { return std::filesystem::exists(mark()); };
  {
    Running interrupted(work.run_command(file, {"--keep"}));
    ASSERT_TRUE(eventually(seconds(60), marked)) << interrupted.output();
    interrupted.signal(SIGINT);
    EXPECT_EQ(interrupted.wait(seconds(60)).exit_code, 3);
    EXPECT_FALSE(marked());
  }
  auto again = work.run_command(file);
  again.erase(std::find(again.begin(), again.end(), "--testbed"));
  {
    Running crashed(again);
    ASSERT_TRUE(eventually(seconds(60), marked)) << crashed.output();
    crashed.signal(SIGKILL);
    crashed.wait(seconds(10));
  }
  EXPECT_TRUE(marked());
  const auto next = run_to_end({zonequake(), "runs", "--db", work.db()}, seconds(20));
  EXPECT_THAT(next.err, HasSubstr("or the next run does that with: /bin/sh -c rm " + mark()));
  const auto halted = run_to_end({zonequake(), "halt", "--cluster", work.cluster_file()}, seconds(60));
  EXPECT_THAT(halted.out, HasSubstr("undid hook power for a1")) << halted.err;
  EXPECT_FALSE(marked());
}

TEST(Doctor, NamesWhatEachNodeOfATestbedLacks) {
  Workspace work("bare-3x2.toml");
  const std::vector<std::string> doctor{zonequake(), "agents", "doctor", "--cluster", work.cluster_file()};
  const auto down = run_to_end(doctor, seconds(20));
  EXPECT_EQ(down.exit_code, 64);
  EXPECT_THAT(down.err, HasSubstr("is not up"));
  const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60));
  ASSERT_EQ(up.exit_code, 0) << up.out << up.err;
  auto as_json = doctor;
  as_json.emplace_back("--json");
  const auto done = run_to_end(as_json, seconds(30));
  const auto document = nlohmann::json::parse(done.out);
  EXPECT_EQ(done.exit_code, document["complete"].get<bool>() ? 0 : 2);
  ASSERT_EQ(document["nodes"].size(), 6U);
  for (const auto& node : document["nodes"]) {
    EXPECT_EQ(node["error"], "");
    bool gate = false;
    for (const auto& capability : node["capabilities"]) {
      gate = gate || (capability["name"] == "gate" && capability["present"].get<bool>());
      // An absent feature has an explanation.
      EXPECT_TRUE(capability["present"].get<bool>() || !capability["text"].get<std::string>().empty());
    }
    EXPECT_TRUE(gate) << node.dump();
  }
  ::kill(work.agent_pid("b2"), SIGKILL);
  const auto silent = run_to_end(doctor, seconds(30));
  EXPECT_EQ(silent.exit_code, 2);
  EXPECT_THAT(silent.out, HasSubstr("UNREACHABLE"));
  EXPECT_THAT(silent.err, HasSubstr("b2"));
}

TEST(Doctor, LooksAtThisMachineWithoutACluster) {
  const auto done = run_to_end({zonequake(), "agents", "doctor"}, seconds(30));
  EXPECT_THAT(done.exit_code, AnyOf(0, 2)) << done.err;
  EXPECT_THAT(done.out, HasSubstr("gate"));
}

}  // namespace
}  // namespace zq::e2e
