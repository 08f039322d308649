// The crash matrix of the disk faults; see docs/testing.md.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include "agent/os/disk.h"
#include "controller/site/layout.h"
#include "tests/e2e/crash/struck_cluster.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;

// The parameter is "Stall", "Power" or "StallAndPower".
class DiskCrashes : public ::testing::TestWithParam<std::string> {
 protected:
  [[nodiscard]] static bool cuts_power() { return GetParam().ends_with("Power"); }

  [[nodiscard]] std::string write_experiment(seconds lasts) const {
    std::string faults;
    if (GetParam().starts_with("Stall")) faults += "{ kind = 'disk-stall', nodes = 'zone:b' },";
    if (cuts_power()) faults += "{ kind = 'zone-down', nodes = 'zone:b', after = '3s' },";
    return work_.file("e.toml", fmt::format(R"(title = "The disk of zone b fails"
[[phase]]
name  = "baseline"
lasts = "3s"
[[phase]]
name  = "off"
lasts = "{}s"
fault = [{}]
[[phase]]
name  = "recovery"
lasts = "4s"
[[expect]]
id         = "healed"
during     = "recovery"
eventually = "min(net.reachable) == 1"
within     = "4s"
)",
                                            lasts.count(), faults));
  }

  // Returns when the last fault is in force. By default it would outlast every wait of a test.
  void begin(seconds lasts = seconds(120)) {
    run_.emplace(work_.run_command(write_experiment(lasts), {"--keep", "--lease", "2s", "--orphan", "4s"}));
    const auto is_in_force = [&] { return cuts_power() ? disk_.is_off() : !writes_within(seconds(2)); };
    if (!run_->wait_for_output("off for", seconds(60)) || !eventually(seconds(20), is_in_force)) {
      throw std::runtime_error("the fault does not begin: " + run_->output());
    }
    agent_ = work_.agent_pid("b1");
    guardian_ = find_guardian(work_.node_dir("b1"));
    if (agent_ <= 0 || guardian_ <= 0) throw std::runtime_error("b1 has no agent or no guardian");
  }

  [[nodiscard]] bool writes_within(seconds time) const {
    Result<Subprocess> writer = disk_.start_synced_write();
    return writer && writer->wait_until(mono_now() + time) == 0;
  }
  [[nodiscard]] bool recovers() const {
    return eventually(seconds(40), [&] { return !disk_.is_off() && writes_within(seconds(5)); });
  }
  void expect_exit(int code) {
    const Finished done = run_->wait(seconds(90));
    EXPECT_EQ(done.exit_code, code) << done.out << done.err;
  }
  void expect_next_run_to_pass() {
    run_.emplace(std::vector<std::string>{zonequake(), "run", write_experiment(seconds(8)), "--cluster",
                                          work_.cluster_file(), "--db", work_.db()});
    expect_exit(0);
  }

  void TearDown() override {
    run_.reset();
    const Finished down = run_to_end({zonequake(), "testbed", "down", "--name", work_.name()}, seconds(60));
    EXPECT_EQ(down.exit_code, 0) << down.out << down.err;
    EXPECT_THAT(work_.leftovers(), ::testing::IsEmpty());
  }

  static void use_disks(std::string& cluster) {
    const std::string no_agent = ", agent = \"none\"";
    cluster.erase(cluster.find(no_agent), no_agent.size());
    cluster.insert(cluster.find("recipe.toml"), "disk-");
  }

  const Workspace work_{"tests/e2e/crash/cluster.toml", use_disks};
  const zq::Disk disk_{zq::testbed::Layout{work_.name()}.node_data_dir("b1")};
  std::optional<Running> run_;
  pid_t agent_ = 0, guardian_ = 0;
};

TEST_P(DiskCrashes, AgentKilled) {
  begin();
  ::kill(agent_, SIGKILL);
  EXPECT_TRUE(recovers());
  expect_exit(2);
}

TEST_P(DiskCrashes, AgentStopped) {
  begin();
  ::kill(agent_, SIGSTOP);
  EXPECT_TRUE(recovers());
  ::kill(agent_, SIGCONT);
  expect_exit(2);
  EXPECT_TRUE(recovers());
}

TEST_P(DiskCrashes, GuardianKilled) {
  begin(seconds(10));
  ::kill(guardian_, SIGKILL);
  expect_exit(0);
  EXPECT_TRUE(recovers());
}

TEST_P(DiskCrashes, ControllerInterrupted) {
  begin();
  run_->signal(SIGINT);
  expect_exit(3);
  EXPECT_TRUE(recovers());
}

TEST_P(DiskCrashes, ControllerKilled) {
  begin();
  run_->signal(SIGKILL);
  EXPECT_TRUE(cuts_power() || recovers()) << "only a mount needs the next command";
  expect_next_run_to_pass();
}

// TearDown() is the next command.
TEST_P(DiskCrashes, AllKilled) {
  begin();
  run_->signal(SIGKILL);
  ::kill(agent_, SIGSTOP);  // or it would start another guardian
  ::kill(guardian_, SIGKILL);
  ::kill(agent_, SIGKILL);
  EXPECT_TRUE(disk_.is_off() || !writes_within(seconds(1)));
}

INSTANTIATE_TEST_SUITE_P(Fault, DiskCrashes, ::testing::Values("Stall", "Power", "StallAndPower"),
                         [](const auto& cell) { return cell.param; });

}  // namespace
}  // namespace zq::e2e
