// The commands of a zone's hook, and their undo after the controller has died.
#include <gmock/gmock.h>
#include <sys/wait.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "controller/run/processes/process_steps.h"
#include "controller/systems/files.h"
#include "tests/support/zonequake.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Runs ahead of the machine's clock only while no command runs, so that waits take no time and no command times out.
class HurriedClock : public Clock {
 public:
  [[nodiscard]] MonoTime now() const override { return mono_now() + ahead_; }
  void pause() {
    siginfo_t ended{};
    if (::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0) ahead_ += 10s;
    real_clock.sleep_for(2ms);
  }

 private:
  Nanos ahead_{};
};

// The hook's commands are the scripts `run`, `undo` and `witness` of a folder. The file named after a zone is the
// fault.
class ZoneHooks : public ::testing::Test {
 protected:
  ZoneHooks() {
    std::filesystem::create_directories(folder_);
    const std::string text = fmt::format(R"(name = "{0}"
[[region]]
name = "r"
zone = [{{ name = "a", node = [{{ name = "a1", addresses = ["10.66.1.1"], agent = "none" }}] }}]
[[hook]]
name = "shift"
each = "zone"
run = ["sh", "-c", "cd {1}; . ./run", "{{zone}}"]
undo = ["sh", "-c", "cd {1}; . ./undo", "{{zone}}"]
witness = ["sh", "-c", "cd {1}; . ./witness", "{{zone}}"]
)",
                                         folder_.filename().string(), folder_.string());
    write("cluster.toml", text);
    std::filesystem::permissions(folder_ / "cluster.toml", std::filesystem::perms::owner_all);
    cluster_ = parse_cluster(text, folder_ / "cluster.toml").value();
    write("run", "touch $0");
    write("undo", "rm -f $0");
    write("witness", "test -e $0");
  }
  ~ZoneHooks() override {
    for (const std::string& record : UndoRecord::list(cluster_)) std::filesystem::remove(record);
    std::filesystem::remove(std::filesystem::path(UndoRecord::new_path(cluster_, "", "")).parent_path());
    std::filesystem::remove_all(folder_);
  }

  void write(const char* name, const std::string& text) const { std::ofstream(folder_ / name) << text << '\n'; }
  [[nodiscard]] bool has(const char* name) const { return std::filesystem::exists(folder_ / name); }

  // The fault lasts for an hour.
  std::vector<ControllerStep> planned_steps() {
    Plan plan;
    plan.zone_hooks = {{"shift", "a", Nanos{}, 1h}};
    std::vector<ControllerStep> steps = schedule_processes(cluster_, plan, false, {}).value().controller;
    EXPECT_TRUE(prepare_hooks(cluster_, steps));
    return steps;
  }
  std::unique_ptr<ProcessSteps> begin(Nanos elapsed = {}) {
    return std::make_unique<ProcessSteps>(
        cluster_, clock_, site_, planned_steps(), clock_.now() - elapsed,
        ProcessSteps::Log{.put = [](const ProcessRecord&) {},
                          .is_written = [] { return true; },
                          .announce = [this](const std::string& line) { printed_.push_back(line); }});
  }
  // Returns the first failure, if one comes before the condition holds.
  Status run_until(ProcessSteps& steps, const std::function<bool()>& condition) {
    Status status;
    EXPECT_TRUE(e2e::eventually(60s, [&] { return !(status = steps.take_due(clock_.now())) || condition(); }));
    return status;
  }
  void undo(ProcessSteps& steps) {
    steps.undo_all([this] { clock_.pause(); });
  }
  // Runs a controller, and kills it once the file `reached` exists.
  void die_at_mark(bool heals) {
    const pid_t controller = ::fork();
    if (controller == 0) {
      const auto steps = begin();
      (void)run_until(*steps, [&] { return heals && steps->are_in_force(); });
      undo(*steps);
      ::_exit(0);
    }
    EXPECT_TRUE(e2e::eventually(60s, [&] { return has("reached"); }));
    ::kill(controller, SIGKILL);
    ::waitpid(controller, nullptr, 0);
  }
  // A new command uses the machine's clock, so its waits are shortened.
  Status complete() {
    Cluster cluster = cluster_;
    cluster.hooks[0].timeout = 1s;
    return complete_undos(cluster, Nanos{}, [this](const std::string& line) { printed_.push_back(line); });
  }

  const std::filesystem::path folder_ = std::filesystem::temp_directory_path() / fmt::format("zq-hooks-{}", ::getpid());
  Cluster cluster_;
  HurriedClock clock_;
  Site site_;
  std::vector<std::string> printed_;
};

TEST_F(ZoneHooks, NeedAWitnessThatCanTellBeforeTheFault) {
  const auto check = [&](const char* witness) {
    write("witness", witness);
    return check_zone_hooks(cluster_, planned_steps(), {});
  };
  EXPECT_TRUE(check("false"));
  EXPECT_FALSE(check("true"));
  EXPECT_THAT(check("echo denied; exit 2").error().message, HasSubstr("exit code 2: denied"));
  cluster_.hooks[0].undo.clear();
  EXPECT_TRUE(check("true")) << "a failover may have nothing to do";
  cluster_.hooks[0].timeout = 100ms;
  EXPECT_THAT(check("sleep 1000").error().message, HasSubstr("timed out"));
  EXPECT_FALSE(has("a"));
}

TEST_F(ZoneHooks, AreInForceOnlyOnceTheirWitnessSucceeds) {
  write("witness", "test -e $0 && { test -e late || { touch asked; false; }; }");
  const auto steps = begin();
  ASSERT_TRUE(run_until(*steps, [&] { return has("asked"); }));
  EXPECT_FALSE(steps->are_in_force());
  write("late", "");
  ASSERT_TRUE(run_until(*steps, [&] { return steps->are_in_force(); }));
  EXPECT_EQ(steps->records().front().node, "zone a");
  EXPECT_THAT(complete().error().message, HasSubstr("still runs")) << "a living controller keeps its hooks";
  undo(*steps);
  EXPECT_FALSE(has("a"));
  EXPECT_THAT(UndoRecord::list(cluster_), IsEmpty());
}

TEST_F(ZoneHooks, ThatTakeEffectInTheLastQuarterOfTheFaultProveNothing) {
  const auto steps = begin(46min);
  const Status status = run_until(*steps, [&] { return steps->are_in_force(); });
  ASSERT_FALSE(status);
  EXPECT_THAT(status.error().message, HasSubstr("witness on zone a failed: it had not succeeded 45m"));
  undo(*steps);
}

TEST_F(ZoneHooks, AreUndoneByTheNextCommandWhereverTheControllerWasKilled) {
  // Each script hangs at its first call. A hook that is still running would inject its fault after the undo.
  const std::string hang = "test -e reached || { echo $$ >pid; mv pid reached; sleep 1000; touch $0; }";
  const std::vector<std::pair<const char*, std::string>> cases{{"run", hang + "; touch $0"},
                                                               {"run", "touch $0; " + hang},
                                                               {"witness", "test -e $0 && touch reached"},
                                                               {"undo", "test -e reached && rm $0 || touch reached"}};
  for (const auto& [script, text] : cases) {
    SCOPED_TRACE(text);
    write("run", "touch $0");
    write("witness", "test -e $0");
    write(script, script == std::string("undo") ? text + "; while [ -e $0 ]; do sleep 0.1; done" : text);
    die_at_mark(script == std::string("undo"));
    pid_t hanging = 0;
    std::ifstream(folder_ / "reached") >> hanging;
    const testbed::Identity command = hanging > 0 ? testbed::identity_of(hanging) : testbed::Identity();
    printed_.clear();
    EXPECT_TRUE(complete());
    EXPECT_THAT(printed_, Contains(HasSubstr("undid hook shift for a")));
    EXPECT_FALSE(has("a"));
    EXPECT_FALSE(hanging > 0 && testbed::is_alive(command));
    EXPECT_THAT(UndoRecord::list(cluster_), IsEmpty());
    std::filesystem::remove(folder_ / "reached");
  }
}

TEST_F(ZoneHooks, WhoseUndoFailedStayPendingUntilItSucceedsFromATrustedFile) {
  write("undo", "echo throttled; false");
  const auto steps = begin();
  ASSERT_TRUE(run_until(*steps, [&] { return steps->are_in_force(); }));
  undo(*steps);
  EXPECT_THAT(steps->take_problems(), ElementsAre(HasSubstr("exit code 1: throttled")));
  EXPECT_THAT(complete().error().message, testing::AllOf(HasSubstr("hook shift for a"), HasSubstr("throttled")));
  write("undo", "rm $0");
  std::filesystem::permissions(cluster_.path, std::filesystem::perms::all);
  EXPECT_THAT(complete().error().message, HasSubstr("cannot trust"));
  EXPECT_TRUE(has("a"));
  std::filesystem::permissions(cluster_.path, std::filesystem::perms::owner_all);
  EXPECT_TRUE(complete());
  EXPECT_FALSE(has("a"));
}

TEST_F(ZoneHooks, WhoseUndoSucceedsWithoutAnEffectStayPending) {
  write("undo", "true");
  const auto steps = begin();
  ASSERT_TRUE(run_until(*steps, [&] { return steps->are_in_force(); }));
  undo(*steps);
  EXPECT_THAT(printed_, ElementsAre(HasSubstr("trying for up to 2m")));
  EXPECT_THAT(steps->take_problems(), ElementsAre(HasSubstr("still detects")));
  EXPECT_THAT(complete().error().message, HasSubstr("still detects"));
  EXPECT_THAT(UndoRecord::list(cluster_), SizeIs(1));
}

TEST_F(ZoneHooks, AreUndoneAgainWhileTheirWitnessDetectsThem) {
  write("undo", "test -e once && rm $0; touch once");
  const auto steps = begin();
  ASSERT_TRUE(run_until(*steps, [&] { return steps->are_in_force(); }));
  undo(*steps);
  EXPECT_FALSE(has("a"));
  EXPECT_THAT(steps->take_problems(), IsEmpty());
  EXPECT_THAT(UndoRecord::list(cluster_), IsEmpty());
}

// Both commands see the fault only once the witness has been asked after the undo.
TEST_F(ZoneHooks, ThatShowOnlyAfterTheirUndoAreUndoneAgain) {
  write("undo", "touch undone; test ! -e fresh || rm -f $0");
  write("witness", "if [ -e fresh ]; then test -e $0; else test -e undone && touch fresh; false; fi");
  const auto steps = begin();
  ASSERT_TRUE(run_until(*steps, [&] { return has("a"); }));
  undo(*steps);
  EXPECT_FALSE(has("a"));
  EXPECT_THAT(steps->take_problems(), IsEmpty());
}

TEST_F(ZoneHooks, OfALaterFaultAreNotUndoneByTheCheckOfAnEarlierOne) {
  write("undo", "rm -f $0; echo >>undos");
  write("witness", "test -e $0 || { touch checks; until [ -e $0 ]; do sleep 0.1; done; }");
  Plan plan;
  plan.zone_hooks = {{"shift", "a", Nanos{}, 1h}, {"shift", "a", 2h, 3h}};
  std::vector<ControllerStep> planned = schedule_processes(cluster_, plan, false, {}).value().controller;
  const MonoTime start = clock_.now();
  ProcessSteps steps(cluster_, clock_, site_, planned, start,
                     {.put = [](const ProcessRecord&) {}, .is_written = [] { return true; }});
  const auto reach = [&](Nanos at, const std::function<bool()>& condition) {
    return e2e::eventually(60s, [&] { return steps.take_due(start + at) && condition(); });
  };
  const auto is_done = [&](std::size_t step) { return steps.records().at(step).done_mono_ns.has_value(); };
  ASSERT_TRUE(reach(0h, [&] { return is_done(1); }));           // the witness
  ASSERT_TRUE(reach(59min + 59s, [&] { return is_done(2); }));  // its recheck
  ASSERT_TRUE(reach(1h, [&] { return has("checks"); }));
  ASSERT_TRUE(reach(2h, [&] { return steps.are_in_force(); }));
  write("witness", "test -e $0");
  undo(steps);
  EXPECT_EQ(std::filesystem::file_size(folder_ / "undos"), 2U);
  EXPECT_THAT(steps.take_problems(), IsEmpty());
}

}  // namespace
}  // namespace zq
