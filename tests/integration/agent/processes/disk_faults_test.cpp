// Tests the agent's disk faults on a scratch disk: their witnesses, their overlap and their undo.
#include <filesystem>

#include "agent/os/disk.h"
#include "agent/processes/control.h"
#include "agent/processes/journal.h"
#include "tests/integration/agent/processes/process_fixture.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

class AgentDiskFaults : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directory(path_);
    check(disk_.create());
    cgroup_.add(ticker_.process().pid());
  }
  void TearDown() override {
    EXPECT_TRUE(control_.undo());
    EXPECT_TRUE(disk_.unmount());
  }

  // Returns the action's error.
  std::string act(ProcessVerb verb) {
    const ProcessVerbFacts& facts = facts_of(verb);
    const ProcessAction action{.verb = verb,
                               .unit = "",
                               .cgroup = facts.only_on_disk() ? "" : cgroup_.name(),
                               .disk = facts.on_disk ? path_ : ""};
    if (const Status accepted = control_.act({action}, 20s); !accepted) return accepted.error().message;
    const ProcessResult last = control_.results().back();
    return last.done == MonoTime{} ? "not done" : last.error;
  }
  [[nodiscard]] bool writes_within(Nanos time) const {
    return value_of(disk_.start_synced_write()).wait_until(mono_now() + time) == 0;
  }

  TempDir dir_;
  const std::string path_ = std::filesystem::canonical(dir_.path()).string() + "/disk";
  const zq::Disk disk_{path_};
  TestCgroup cgroup_;
  Ticker ticker_;
  ProcessControl control_{dir_.path(), kAgent};
};

TEST_F(AgentDiskFaults, AStallLastsUntilItsThawOrTheHeal) {
  ASSERT_EQ(act(ProcessVerb::kDiskStall), "");
  EXPECT_FALSE(writes_within(100ms));
  EXPECT_EQ(act(ProcessVerb::kDiskThaw), "");
  EXPECT_TRUE(writes_within(10s));
  ASSERT_EQ(act(ProcessVerb::kDiskStall), "");
  check(control_.undo());
  EXPECT_TRUE(writes_within(10s));
  EXPECT_THAT(control_.violations(), testing::IsEmpty());
}

TEST_F(AgentDiskFaults, AThawByAnotherProgramIsAViolation) {
  ASSERT_EQ(act(ProcessVerb::kDiskStall), "");
  ASSERT_TRUE(value_of(disk_.thaw()));
  EXPECT_TRUE(wait_until([&] { return !control_.violations().empty(); }));
}

TEST_F(AgentDiskFaults, AMissingMountIsRefusedBeforeTheFault) {
  check(disk_.unmount());
  const ProcessAction stall{
      .verb = ProcessVerb::kDiskStall, .unit = "", .cgroup = "", .at = mono_now() + 1h, .disk = path_};
  EXPECT_FALSE(control_.schedule({stall}));
}

TEST_F(AgentDiskFaults, APowerFailureEndsAStall) {
  ASSERT_EQ(act(ProcessVerb::kDiskStall), "");
  ASSERT_EQ(act(ProcessVerb::kPowerOff), "");
  EXPECT_FALSE(value_of(ProcessCgroup::find(cgroup_.name())).populated());
  EXPECT_EQ(act(ProcessVerb::kDiskThaw), "");
  EXPECT_TRUE(value_of(disk_.power_on()));
  EXPECT_TRUE(writes_within(10s));
  EXPECT_THAT(control_.violations(), testing::IsEmpty());
}

TEST_F(AgentDiskFaults, TheGuardianThawsFirstEvenIfItBeganWithoutADisk) {
  ASSERT_EQ(act(ProcessVerb::kPause), "");
  ASSERT_EQ(act(ProcessVerb::kDiskStall), "");
  EXPECT_EQ(value_of(read_process_journal(dir_.path())).value().undo_records.front().name, path_);
  control_.hold_until(mono_now());
  EXPECT_TRUE(writes_within(10s));
  EXPECT_TRUE(ticker_.runs_within(5s));
}

}  // namespace
}  // namespace zq::test
