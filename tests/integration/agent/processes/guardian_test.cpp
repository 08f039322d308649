// Tests the guardian process on its own: what it does when the agent stops extending its deadlines.
#include "agent/processes/guardian.h"

#include <gmock/gmock.h>
#include <sys/mount.h>

#include <thread>

#include "agent/dataplane/gate/removal.h"
#include "agent/os/proc.h"
#include "agent/processes/journal.h"
#include "tests/integration/agent/processes/process_fixture.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

class GuardianTest : public testing::Test {
 protected:
  // A pause that this process answers for.
  GuardianTest() {
    cgroup_.add(ticker_.process().pid());
    cgroup_.write("cgroup.freeze", "1");
    check(write_process_journal(
        dir_.path(),
        {"this", value_of(current_boot_id()), {{ProcessUndoRecord::What::kPaused, cgroup_.name(), mono_now()}}}));
    check(guardian_.keep());
  }
  [[nodiscard]] bool is_paused() const { return cgroup_.read("cgroup.freeze") == "1\n"; }
  [[nodiscard]] bool resumes() const {
    return wait_until([&] { return !is_paused(); }, 10s);
  }

  TempDir dir_;
  TestCgroup cgroup_;
  Ticker ticker_;
  Guardian guardian_{kAgent, dir_.path(), "this"};
};

TEST_F(GuardianTest, HoldsOnAsLongAsItIsReported) {
  for (const MonoTime end = mono_now() + 2s; mono_now() < end;) {
    guardian_.hold_until(mono_now() + 5s);
    EXPECT_TRUE(is_paused());
    std::this_thread::sleep_for(10ms);
  }
  EXPECT_EQ(guardian_.intervention(), "");
  guardian_.hold_until(mono_now());
  EXPECT_TRUE(resumes());
  EXPECT_THAT(guardian_.intervention(), HasSubstr("until its lease had lapsed"));
}

// The agent extends its lease, but the thread that should resume the cgroup hangs.
TEST_F(GuardianTest, DoesWhatWasNotDoneAtThePlannedEnd) {
  guardian_.hold_until(mono_now() + 1h);
  guardian_.expect_undone_by(mono_now() + 300ms);
  EXPECT_TRUE(resumes());
  EXPECT_THAT(guardian_.intervention(), HasSubstr("planned end"));
}

// An agent that is stopped between its last check and the system call freezes the cgroup again when it resumes.
TEST_F(GuardianTest, UndoesWhatComesTooLateAndIsNeverTakenBack) {
  guardian_.hold_until(mono_now());
  ASSERT_TRUE(resumes());
  guardian_.hold_until(mono_now() + 1h);
  cgroup_.write("cgroup.freeze", "1");
  EXPECT_TRUE(resumes());
  EXPECT_NE(guardian_.intervention(), "");
}

TEST_F(GuardianTest, IgnoresTheJournalOfAnotherAgentProcess) {
  Guardian undeclared_peer(kAgent, dir_.path(), "other");
  check(undeclared_peer.keep());
  undeclared_peer.hold_until(mono_now());
  ASSERT_TRUE(wait_until([&] { return !undeclared_peer.intervention().empty(); }, 10s));
  EXPECT_FALSE(wait_until([&] { return !is_paused(); }, 500ms));
}

// Cgroup 1 has no group of which all processes die by one write, but systemd kills a service by it.
TEST(GuardianCgroup, IsLeftByAProcessInAServiceOfCgroup1) {
  const TempDir mount;
  ASSERT_EQ(::mount("none", mount.path().c_str(), "cgroup", 0, "none,name=systemd"), 0) << std::strerror(errno);
  const std::string service = mount.path() + "/" + unique_name("zqt");
  std::filesystem::create_directory(service);
  const pid_t child = ::fork();
  if (child == 0) {
    std::ofstream(service + "/cgroup.procs") << ::getpid() << std::flush;
    const bool was_in = read_file(service + "/cgroup.procs") != "";
    const bool joined = join_guardian_cgroup().has_value();
    ::_exit(was_in && joined && read_file(service + "/cgroup.procs") == "" ? 0 : 1);
  }
  int status = -1;
  EXPECT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(wait_until([&] { return ::rmdir(service.c_str()) == 0; }));
  EXPECT_EQ(::umount(mount.path().c_str()), 0);
  leave_guardian_cgroup();
}

}  // namespace
}  // namespace zq::test
