// Checks that leftovers(), on which the other tests rely, detects what a run leaves behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mount.h>

#include <optional>
#include <string>

#include "tests/e2e/bare_experiments.h"
#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::Contains;
using testing::IsEmpty;
using testing::StartsWith;

// Keeps one of the agent's gate programs in the kernel, as clsact does; with tcx none outlives its agent.
class KeptGate {
 public:
  explicit KeptGate(pid_t agent) {
    const auto kept = run_to_end({"/bin/sh", "-c",
                                  "for id in $(sed -n 's/^prog_id:[^0-9]*//p' /proc/$0/fdinfo/* | sort -u); do "
                                  "/usr/sbin/bpftool prog show id $id | grep -q 'name zq_gate_' || continue; "
                                  "exec /usr/sbin/bpftool prog pin id $id $1; done; exit 1",
                                  std::to_string(agent), folder_.path() + "/gate"},
                                 seconds(20));
    EXPECT_EQ(kept.exit_code, 0) << kept.out << kept.err;
  }
  ~KeptGate() { ::umount(folder_.path().c_str()); }
  KeptGate(const KeptGate&) = delete;
  KeptGate& operator=(const KeptGate&) = delete;

 private:
  const test::TempDir folder_;  // bpftool mounts a file system for pins on it
};

TEST(Leftovers, AreSeenWhereControllerAndAgentWereKilled) {
  Workspace work("bare-3x2.toml");
  Running run(work.run_command(work.file("e.toml", partition_experiment("30s"))));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
  const pid_t agent = work.agent_pid("b1");
  ASSERT_GT(agent, 0);
  std::optional<KeptGate> gate(agent);
  run.signal(SIGKILL);
  ::kill(agent, SIGKILL);
  const auto found = work.leftovers();
  gate.reset();
  EXPECT_THAT(found, Contains(StartsWith("BPF program ")));
  EXPECT_THAT(found, Contains(StartsWith("cgroup ")));
  EXPECT_THAT(found, Contains(StartsWith("process ")));
  EXPECT_THAT(found, Contains("/run/netns/" + work.netns("b1")));

  const auto down = run_to_end({zonequake(), "testbed", "down", "--name", work.name()}, seconds(60));
  EXPECT_EQ(down.exit_code, 0) << down.out << down.err;
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

}  // namespace
}  // namespace zq::e2e
