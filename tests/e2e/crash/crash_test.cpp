// An agent or the controller dies or stalls during a fault, or something else interferes. Traffic must recover without
// help, and the run must report that it proves nothing.
#include <SQLiteCpp/SQLiteCpp.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/ptrace.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "results/records/gate_records.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

bool ping(const Workspace& work, const std::string& node, const std::string& address) {
  return run_to_end({"/usr/bin/nsenter", "--net=/run/netns/" + work.netns(node), "/usr/bin/ping", "-c", "1", "-W", "1",
                     address},
                    seconds(5))
             .exit_code == 0;
}

// A run that is inside its fault.
struct Faulted {
  explicit Faulted(Workspace& work, const std::vector<std::string>& more = {})
      : run(work.run_command(work.file("e.toml", partition_experiment("60s")), more)) {
    in_fault = run.wait_for_output("partition for", seconds(60)) &&
               eventually(seconds(5), [&] { return !ping(work, "a1", "10.66.2.1"); });
  }
  Running run;
  bool in_fault = false;
};

class Crash : public ::testing::Test {
 protected:
  // Whether the record has packets that the node dropped.
  [[nodiscard]] bool has_drops_of(const std::string& node) const {
    return std::ranges::any_of(value_of(work.store().evidence(1)), [&](const FaultEvidenceRecord& evidence) {
      return evidence.node == node && evidence.reported.dropped_packets() > 0;
    });
  }

  Workspace work{"bare-3x2.toml"};
};

TEST_F(Crash, KilledAgentHealsByItselfAndTheRunIsInvalid) {
  Faulted faulted(work, {"--keep"});
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  EXPECT_TRUE(eventually(seconds(15), [&] { return has_drops_of("b1"); }));
  const pid_t agent = work.agent_pid("b1");
  ASSERT_GT(agent, 0);
  ::kill(agent, SIGKILL);
  // The lease ends after 3 s, and the controller notices within 2 s.
  EXPECT_TRUE(eventually(seconds(5), [&] { return ping(work, "a1", "10.66.2.1"); }));
  const auto done = faulted.run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  const RunRecord run = value_of(work.store().run(1));
  EXPECT_EQ(run.verdict, RunVerdict::kInvalid);
  EXPECT_NE(run.reason.find("b1"), std::string::npos) << run.reason;
  EXPECT_TRUE(has_drops_of("b1")) << "what it told before it died";
}

TEST_F(Crash, StalledAgentNeverRevivesItsLease) {
  Faulted faulted(work, {"--keep"});
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  const pid_t agent = work.agent_pid("b1");
  ASSERT_GT(agent, 0);
  ::kill(agent, SIGSTOP);
  EXPECT_TRUE(eventually(seconds(6), [&] { return ping(work, "a1", "10.66.2.1"); }));
  ::kill(agent, SIGCONT);
  // The lease stays expired: no ping is lost from here on.
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(ping(work, "a1", "10.66.2.1")) << "ping " << i;
  const auto done = faulted.run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kInvalid);
}

TEST_F(Crash, KilledControllerLeavesNodesThatHealAndTheNextStartSaysSo) {
  Faulted faulted(work, {"--lease", "2s", "--orphan", "4s"});
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  // The gates' counters are recorded while the fault lasts, since they cannot be read afterwards.
  EXPECT_TRUE(eventually(seconds(15), [&] { return has_drops_of("b1"); }));
  faulted.run.signal(SIGKILL);
  // The nodes heal after lease and orphan time; ping takes a moment more.
  EXPECT_TRUE(eventually(seconds(8), [&] { return ping(work, "a1", "10.66.2.1"); }));
  const auto runs = run_to_end({zonequake(), "runs", "--db", work.db()}, seconds(10));
  EXPECT_NE((runs.out + runs.err).find("interrupted"), std::string::npos) << runs.out << runs.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kInterrupted);
  EXPECT_FALSE(value_of(work.store().paths(1)).empty());
  const auto shown = run_to_end({zonequake(), "show", "1", "--db", work.db()}, seconds(10));
  EXPECT_THAT(shown.out, StartsWith("INTERRUPTED"));
  EXPECT_THAT(shown.out, HasSubstr("was in force on all 6 nodes"));
  EXPECT_THAT(shown.out, Not(HasSubstr("for 1m")));  // as planned
  EXPECT_THAT(shown.out, HasSubstr("The record ends at T+"));
  // The gates go by themselves too, not only their effect: an agent lets go of a run when they are off.
  const auto diagnosis = [&] {
    return run_to_end({zonequake(), "agents", "doctor", "--cluster", work.cluster_file()}, seconds(10)).out;
  };
  EXPECT_TRUE(eventually(seconds(10), [&] { return diagnosis().find("HELD") == std::string::npos; })) << diagnosis();
}

TEST_F(Crash, TheNextRunHealsWhatAKilledControllerLeft) {
  Faulted faulted(work, {"--lease", "20s", "--orphan", "40s"});
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  faulted.run.signal(SIGKILL);
  Running next({zonequake(), "run", work.file("next.toml", partition_experiment("6s")), "--cluster",
                work.cluster_file(), "--db", work.db()});
  EXPECT_TRUE(next.wait_for_output("run 1 still held 6 nodes", seconds(10))) << next.output();
  EXPECT_TRUE(ping(work, "a1", "10.66.2.1")) << "long before the lease is over";
  const auto done = next.wait(seconds(90));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
}

TEST_F(Crash, CtrlCHealsDisarmsAndRecordsAborted) {
  Faulted faulted(work);
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  faulted.run.signal(SIGINT);
  const auto done = faulted.run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 3) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kAborted);
  for (const NodeRecord& node : value_of(work.store().nodes(1))) {
    EXPECT_EQ(node.dump_before, node.dump_after) << node.name;
  }
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

TEST_F(Crash, HealsWhileTheDatabaseIsLockedAndRecordsAllAfterwards) {
  Faulted faulted(work);
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  SQLite::Database other(work.db(), SQLite::OPEN_READWRITE, 5000);
  other.exec("BEGIN IMMEDIATE");
  faulted.run.signal(SIGINT);
  // The fault ends before a write times out waiting for the lock, which takes 5 s.
  EXPECT_TRUE(eventually(seconds(4), [&] { return ping(work, "a1", "10.66.2.1"); }));
  other.exec("COMMIT");
  const auto done = faulted.run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 3) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kAborted);
  const auto events = value_of(work.store().events(1));
  EXPECT_THAT(events, Contains(::testing::Field(&EventRecord::text, "healed")));
}

// The thread that decides hangs, while the others of the process live.
TEST_F(Crash, HungControllerLeavesNodesThatHeal) {
  Faulted faulted(work, {"--lease", "2s", "--orphan", "4s"});
  ASSERT_TRUE(faulted.in_fault) << faulted.run.output();
  const pid_t decider = faulted.run.pid();  // a process's first thread has its number
  ASSERT_EQ(::ptrace(PTRACE_SEIZE, decider, nullptr, nullptr), 0) << std::strerror(errno);
  ASSERT_EQ(::ptrace(PTRACE_INTERRUPT, decider, nullptr, nullptr), 0) << std::strerror(errno);
  // The thread's last sign of life is good for 4 s; orphan time, lease and ping's moment follow.
  EXPECT_TRUE(eventually(seconds(12), [&] { return ping(work, "a1", "10.66.2.1"); }));
  int status = 0;
  EXPECT_EQ(::waitpid(decider, &status, __WALL), decider);
  EXPECT_EQ(::ptrace(PTRACE_DETACH, decider, nullptr, nullptr), 0) << std::strerror(errno);
  const auto done = faulted.run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kInvalid);
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

// A run that cannot be recorded proves nothing, so that its fault must end at once.
void expect_full_disk_to_end_the_fault(Workspace& work, bool stays_full) {
  const std::string disk = std::filesystem::path(work.db()).parent_path() / "disk";
  std::filesystem::create_directory(disk);
  ASSERT_EQ(::mount("none", disk.c_str(), "tmpfs", 0, "size=8m"), 0) << std::strerror(errno);
  std::filesystem::create_symlink(disk + "/results.db", work.db());
  {
    Faulted faulted(work);
    EXPECT_TRUE(faulted.in_fault) << faulted.run.output();
    std::ofstream filler(disk + "/filler");
    const std::string much(1 << 20, 'x');
    while (filler.write(much.data(), static_cast<std::streamsize>(much.size())).flush()) {
    }
    EXPECT_TRUE(eventually(seconds(20), [&] { return ping(work, "a1", "10.66.2.1"); }));
    filler.close();  // a file that is open keeps its space
    if (!stays_full) std::filesystem::remove(disk + "/filler");
    const auto done = faulted.run.wait(seconds(60));
    EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
    EXPECT_THAT(stays_full ? done.out + done.err : value_of(work.store().run(1)).reason, HasSubstr("cannot store"));
  }
  EXPECT_EQ(::umount2(disk.c_str(), MNT_DETACH), 0) << std::strerror(errno);
}

TEST_F(Crash, AFullDiskEndsTheFault) { expect_full_disk_to_end_the_fault(work, false); }
TEST_F(Crash, ADiskThatStaysFullIsNoInternalError) { expect_full_disk_to_end_the_fault(work, true); }

// Whether the fault's start or the heal comes first, the record must not show a partition that never happened.
TEST_F(Crash, CtrlCJustBeforeTheCutLeavesNoEvidenceOfOne) {
  Running run(work.run_command(work.file("e.toml", partition_experiment("5s"))));
  ASSERT_TRUE(run.wait_for_output("the fault starts in", seconds(60))) << run.output();
  run.signal(SIGINT);
  EXPECT_EQ(run.wait(seconds(60)).exit_code, 3);
  const Store store = work.store();
  const auto fault = value_of(store.run(1)).fault_mono_ns;
  const auto events = value_of(store.events(1));
  const auto healed = std::ranges::find(events, "healed", &EventRecord::text);
  ASSERT_NE(healed, events.end());
  EXPECT_GE(healed->at_mono_ns, fault.value_or(0));
  EXPECT_EQ(value_of(store.evidence(1)).empty(), !fault);
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

TEST_F(Crash, CtrlCWhileTheTestbedComesUpLeavesNothing) {
  Running run(work.run_command(work.file("e.toml", partition_experiment("5s"))));
  ASSERT_TRUE(eventually(seconds(20), [&] { return !run.output().empty(); }));
  run.signal(SIGINT);
  EXPECT_EQ(run.wait(seconds(60)).exit_code, 3);
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

}  // namespace
}  // namespace zq::e2e
