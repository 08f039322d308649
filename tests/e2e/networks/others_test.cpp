// Changes that other programs make to a node's network while a run goes on.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::Contains;
using ::testing::HasSubstr;

// A run on a testbed that is up, and what is done to c1 while zone b is cut off. "CORE" is the namespace that
// joins the zones.
class Meddled {
 public:
  explicit Meddled(const std::vector<std::vector<std::string>>& commands) {
    command({zonequake(), "testbed", "up", "--cluster", work_.cluster_file()});
    auto argv = work_.run_command(work_.file("e.toml", partition_experiment("6s")));
    std::erase(argv, "--testbed");
    Running run(argv);
    EXPECT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
    for (std::vector<std::string> arguments : commands) {
      std::ranges::replace(arguments, "CORE", work_.netns("core"));
      arguments.insert(arguments.begin() + 1, {"-n", work_.netns("c1")});
      command(arguments);
    }
    done = run.wait(seconds(60));
    const Store store = work_.store();
    run_record = value_of(store.run(1));
    for (const EventRecord& event : value_of(store.events(1))) {
      if (event.kind == EventKind::kNote && event.node == "c1") notes.insert(event.text);
    }
  }

  Finished done;
  RunRecord run_record;
  std::set<std::string> notes;

 private:
  static void command(const std::vector<std::string>& argv) {
    const Finished finished = run_to_end(argv, seconds(60));
    if (finished.exit_code != 0) throw std::runtime_error(finished.out + finished.err);
  }

  const Workspace work_{"bare-3x2.toml"};
};

TEST(Others, ChangesThatTouchNoFaultAreNoted) {
  const Meddled run({{"/sbin/tc", "qdisc", "replace", "dev", "eth0", "root", "pfifo", "limit", "500"},
                     {"/bin/ip", "link", "set", "eth0", "mtu", "1400"},
                     {"/bin/ip", "link", "add", "x0", "type", "veth", "peer", "name", "x1"}});
  EXPECT_EQ(run.done.exit_code, 0) << run.done.out << run.done.err;
  EXPECT_EQ(run.run_record.verdict, RunVerdict::kPassed) << run.run_record.reason;
  const std::string by = "changed by another program during the run: ";
  EXPECT_THAT(run.notes, Contains(by + "eth0: mtu 1500 -> 1400"));
  EXPECT_THAT(run.notes, Contains(by + "eth0: root qdisc noqueue -> pfifo limit 500"));
  EXPECT_THAT(run.notes, Contains(by + "x0: device of kind veth added"));
}

TEST(Others, ChangesThatLeadPastAFaultMakeTheRunInvalid) {
  const Meddled run({{"/bin/ip", "link", "add", "x0", "type", "veth", "peer", "name", "x1", "netns", "CORE"},
                     {"/bin/ip", "link", "set", "x0", "up"},
                     {"/bin/ip", "route", "replace", "10.66.2.1", "dev", "x0"}});  // as to a container
  EXPECT_EQ(run.done.exit_code, 2) << run.done.out << run.done.err;
  EXPECT_EQ(run.run_record.verdict, RunVerdict::kInvalid);
  EXPECT_THAT(run.run_record.reason, HasSubstr("moved to x0, which has no packet filter"));
}

}  // namespace
}  // namespace zq::e2e
