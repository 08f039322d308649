// The store on a disk whose machine loses its power.
#include <gtest/gtest.h>

#include "results/store/store.h"
#include "tests/support/disk.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {
namespace {

class Power : public ::testing::Test {
 protected:
  [[nodiscard]] Store open() const { return value_of(Store::open(disk_.path() + "/results.db")); }
  // Returns another store, opened after the loss while this one is still open, as after a crash.
  Store lose_power() {
    disk_.lose_power();
    return open();
  }

  [[nodiscard]] RunId begin() {
    RunRecord record;
    record.title = "A run";
    return value_of(store_.begin_run(record));
  }

  const TempDir dir_;
  Disk disk_{dir_.path() + "/disk"};
  Store store_ = open();
  const RunId run_ = begin();
};

TEST_F(Power, LeavesARunThatHasBegun) { EXPECT_EQ(value_of(lose_power().run(run_)).title, "A run"); }

// A user who undoes a step by hand has to know of it.
TEST_F(Power, LeavesWhatWasToBeDoneToProcesses) {
  check(store_.put_process(run_, {.node = "a1", .step = "hook power", .target = "off"}));
  EXPECT_EQ(value_of(lose_power().processes(run_)).size(), 1U);
}

TEST_F(Power, LeavesEverythingBeforeThePhaseThatHasBegun) {
  check(store_.add_event(run_, {.at_mono_ns = 1, .kind = EventKind::kNote, .node = {}, .text = "before"}));
  const std::vector<PhaseRecord> phases{{.name = "off", .from_mono_ns = 1, .until_mono_ns = 2}};
  check(store_.put_phases(run_, phases));
  const Store found = lose_power();
  EXPECT_EQ(value_of(found.phases(run_)).size(), 1U);
  EXPECT_EQ(value_of(found.events(run_)).size(), 1U);
}

TEST_F(Power, LeavesAVerdict) {
  check(store_.finish_run(run_, RunVerdict::kPassed, ""));
  EXPECT_EQ(value_of(lose_power().run(run_)).verdict, RunVerdict::kPassed);
}

}  // namespace
}  // namespace zq::test
