// A process that dies or hangs at any step of a run, or whose disk, memory or machine fails: nodes
// recover, traffic flows in time, the record is true, the next run passes (see docs/testing.md).
//
//     build/dev/tests/e2e_test --gtest_filter='Cell/Crashes.*/Kill_Agent_Arming'
//     ZQ_SEED=40 ZQ_ROUNDS=10 build/dev/tests/e2e_test --gtest_filter='Seed/Deaths.*'
#include <SQLiteCpp/SQLiteCpp.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <map>

#include "tests/e2e/crash/struck_cluster.h"
#include "tests/support/dice.h"

namespace zq::e2e {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::Contains;
using ::testing::IsEmpty;

// Lease and orphan time of the runs that are struck.
constexpr seconds kLease{2}, kOrphan{4};
// Length of a stop, or of a disk's hanging or being full: longer than any node waits.
constexpr Nanos kSpell = kLease + kOrphan + seconds(1);
// Time limits for a machine on which much else runs.
constexpr seconds kTimeLimit{10}, kStepTimeout{60};
// Pause after which the process that has got a request is working on it.
constexpr milliseconds kBegun{20};
constexpr seconds kRestart{2};  // as agent/package/zonequake-agent.service has it

// A partition, and a pause of the processes in the zone that is cut off.
std::string experiment(seconds cut) {
  return fmt::format(R"(title  = "Zone b is cut off and stands still"
caveat = "T1-C1"
[[phase]]
name  = "baseline"
lasts = "3s"
[[phase]]
name  = "off"
lasts = "{}s"
[[phase.fault]]
kind    = "partition"
between = ["zone:b", "!zone:b"]
[[phase.fault]]
kind  = "pause"
nodes = "zone:b"
[[phase]]
name  = "recovery"
lasts = "4s"
[[expect]]
id         = "healed"
during     = "recovery"
eventually = "min(net.reachable) == 1"
within     = "4s"
)",
                     cut.count());
}

// Keeps the results from being written, so that a run cannot end.
class Lock {
 public:
  explicit Lock(const std::string& db) : db_(db, SQLite::OPEN_READWRITE, 5000) {
    // The next controller has to find the write-ahead log that a dead one has left.
    ::sqlite3_db_config(db_.getHandle(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    db_.exec("BEGIN IMMEDIATE");
  }

 private:
  SQLite::Database db_;
};

class CrashTest : public ::testing::Test {
 protected:
  Running& begin(seconds cut) {
    return cluster_.run(write("struck.toml", experiment(cut)),
                        {"--lease", format_duration(kLease), "--orphan", format_duration(kOrphan)});
  }
  void strike(Blow blow, Victim victim) {
    struck_at_ = mono_now();
    rebooted_ = blow == Blow::kReboot && victim == Victim::kAgent;
    cluster_.strike(blow, victim);
  }
  // Begins a run whose victim is struck at the step.
  Running& begin_struck(const Cell& cell, seconds cut);
  void end_spell() {
    std::this_thread::sleep_until(struck_at_ + kSpell);
    cluster_.recover();
  }
  void recover() { cluster_.recover(); }
  [[nodiscard]] pid_t process_of(Victim victim) const { return cluster_.process_of(victim); }
  // Expects the nodes to be restored, and the next run to pass.
  void expect_a_good_end(const std::string& what, const std::vector<std::string>& verdicts, Running& run);

 private:
  std::string write(const std::string& name, const std::string& text) const {
    std::ofstream(folder_.path() + "/" + name) << text;
    return folder_.path() + "/" + name;
  }
  // Returns the run's verdict.
  std::string expect_truth(const std::vector<std::string>& verdicts);

  const test::TempDir folder_;
  StruckCluster cluster_;
  const std::string network_ = cluster_.network(), processes_ = cluster_.processes();
  const std::unique_ptr<Witness> witness_ = cluster_.call_witness();
  MonoTime struck_at_{};
  bool rebooted_ = false;  // the next run then starts the node's processes
};

Running& CrashTest::begin_struck(const Cell& cell, seconds cut) {
  // Shared with the tap's thread.
  const auto blow = std::make_shared<std::packaged_task<void()>>([this, cell] { strike(cell.blow, cell.victim); });
  std::future<void> struck = blow->get_future();
  std::unique_ptr<Lock> results;

  std::function<void()> before = [blow] { (*blow)(); }, after = [] {};
  // A process that dies does so while it handles the request.
  if (cell.victim != Victim::kGuardian && (cell.blow == Blow::kKill || cell.blow == Blow::kReboot)) {
    before = [] {};
    after = [blow] {
      std::this_thread::sleep_for(kBegun);
      (*blow)();
    };
  }
  static const std::map<Step, std::string> kCalls{
      {Step::kDescribe, "Describe"}, {Step::kArming, "Arm"}, {Step::kHealing, "Heal"}, {Step::kDisarm, "Disarm"}};
  const auto call = kCalls.find(cell.step);
  if (call != kCalls.end()) cluster_.tap().on_call({call->second, before, after});
  if (cell.step == Step::kJudging) {
    cluster_.tap().on_call({"Disarm", [&] { results = std::make_unique<Lock>(cluster_.db()); }, [] {}});
  }

  Running& run = begin(cut);
  const auto is_time = [&] {
    switch (cell.step) {
      case Step::kPreflight:
        return std::filesystem::exists(cluster_.db());
      case Step::kBaseline:
        return run.output().find("baseline for") != std::string::npos;
      case Step::kWaiting:
        return cluster_.process_of(Victim::kGuardian) != 0;
      case Step::kFault:
        return witness_->stand_still();
      case Step::kRecovery:
        return run.output().find("recovery for") != std::string::npos;
      default:
        return cluster_.agent_has_done("disarm");
    }
  };
  if (call == kCalls.end() && test::wait_until(is_time, kStepTimeout)) (*blow)();
  if (struck.wait_for(kStepTimeout) != std::future_status::ready) {
    throw std::runtime_error("the run does not come to the step: " + run.output());
  }
  struck.get();
  return run;
}

std::string CrashTest::expect_truth(const std::vector<std::string>& verdicts) {
  const Store store = value_of(Store::open(cluster_.db()));
  const auto run = store.run(1);
  const std::string verdict = run ? std::string(to_string(run->verdict)) : "unknown";
  EXPECT_THAT(verdicts, Contains(verdict));
  const bool was_in_force = verdict == "passed" || verdict == "inconclusive";
  if (!was_in_force) return run ? fmt::format("{}: {}", verdict, run->reason) : verdict;
  for (const PhaseRecord& phase : value_of(store.phases(1))) {
    if (phase.name != "off") continue;
    const MonoTime until = mono_from_ns(*phase.until_mono_ns);
    EXPECT_EQ(witness_->contradiction(mono_from_ns(*phase.from_mono_ns), until), "");
    struck_at_ = std::max(struck_at_, until);  // losses during the partition are intended
  }
  return verdict;
}

void CrashTest::expect_a_good_end(const std::string& what, const std::vector<std::string>& verdicts, Running& run) {
  const Finished done = run.wait(seconds(120));
  cluster_.recover();
  // What a dead controller had just asked for may still arrive, and holds a node for the orphan time.
  std::this_thread::sleep_until(struck_at_ + kOrphan);
  const auto is_as_before = [&] { return cluster_.network() == network_; };
  (void)eventually(kLease + kOrphan + kTimeLimit, is_as_before);
  EXPECT_EQ(cluster_.network(), network_);
  if (!rebooted_) {
    EXPECT_EQ(cluster_.processes(), processes_);
  }
  witness_->stop();
  const std::string verdict = expect_truth(verdicts);
  const Witness::Harm harm = witness_->harm_after(struck_at_);
  EXPECT_LE(std::max(harm.traffic, harm.processes), kLease + kOrphan + kTimeLimit);
  std::cout << fmt::format("{}: traffic flowed {} later and processes ran {} later; {}\n", what,
                           format_duration(harm.traffic), format_duration(harm.processes), verdict)
            << std::flush;

  const Finished next = begin(seconds(4)).wait(seconds(120));
  EXPECT_EQ(next.exit_code, 0) << next.out << next.err;
  EXPECT_EQ(cluster_.network(), network_);
  EXPECT_EQ(cluster_.processes(), processes_);
  if (HasFailure()) std::cout << done.out << done.err << cluster_.agent_log();
  EXPECT_THAT(cluster_.take_down(), IsEmpty());
}

class Crashes : public CrashTest, public ::testing::WithParamInterface<Cell> {};

TEST_P(Crashes, EndWell) {
  const Cell& cell = GetParam();
  const std::vector<std::string> verdicts = cell.verdicts();
  // A run that cannot go on gets a partition that is longer than the nodes may wait before they heal.
  const bool may_pass = std::ranges::find(verdicts, "passed") != verdicts.end();
  const bool ends_early = cell.step <= Step::kFault && !may_pass;
  Running& run = begin_struck(cell, ends_early ? seconds(30) : seconds(4));
  if (cell.passes()) end_spell();
  expect_a_good_end(cell.name(), verdicts, run);
}

INSTANTIATE_TEST_SUITE_P(Cell, Crashes, ::testing::ValuesIn(cells()),
                         [](const auto& cell) { return cell.param.name(); });

class Deaths : public CrashTest, public ::testing::WithParamInterface<unsigned> {};

TEST_P(Deaths, EndWell) {
  test::Dice dice(GetParam());
  const std::map<Victim, std::vector<std::string>> verdicts{{Victim::kAgent, {"passed", "invalid"}},
                                                            {Victim::kGuardian, {"passed"}},
                                                            {Victim::kController, {"interrupted", "unknown"}}};
  const auto& [victim, right] = *std::next(verdicts.begin(), dice.roll(0, 2));
  // A run takes at least 16 s, and has a guardian for 13 s of them: there is always a process to kill.
  const milliseconds at{dice.roll(0, victim == Victim::kGuardian ? 12'500 : 15'500)};
  Running& run = begin(kLease + kOrphan + seconds(2));
  if (victim == Victim::kGuardian) {
    const auto is_there = [&] { return process_of(victim) != 0; };
    (void)eventually(kStepTimeout, [&] { return is_there() || !lives(run.pid()); });
    ASSERT_TRUE(is_there()) << run.output();
  }
  std::this_thread::sleep_for(at);
  strike(Blow::kKill, victim);  // throws if the process has already exited
  if (victim == Victim::kAgent) {
    std::this_thread::sleep_for(kRestart);
    recover();
  }
  expect_a_good_end(fmt::format("seed {}: {} killed after {}", GetParam(), to_string(victim), format_duration(at)),
                    right, run);
}

INSTANTIATE_TEST_SUITE_P(Seed, Deaths,
                         ::testing::Range(test::number_from("ZQ_SEED", 1),
                                          test::number_from("ZQ_SEED", 1) + test::number_from("ZQ_ROUNDS", 300)),
                         [](const auto& seed) { return std::to_string(seed.param); });

}  // namespace
}  // namespace zq::e2e
