// The live view of a run.
#include "controller/cli/live/runs.h"

#include <gmock/gmock.h>

#include "controller/cli/terminal.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

class ShownFaults : public ::testing::Test {
 protected:
  [[nodiscard]] std::size_t shown() const { return runs_.snapshots().back()->faults; }

  Cluster cluster_;
  LiveRuns runs_;
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out_{std::tmpfile(), &std::fclose};
  TerminalListener next_{out_.get(), ""};
};

TEST_F(ShownFaults, AreThoseOfTheCurrentPhase) {
  const auto experiment = parse_experiment(R"toml(title = "The leader is cut off"
[select]
cut = "node_of(leader(etcd))"
[[phase]]
name = "baseline"
lasts = "10s"
[[phase]]
name = "split"
lasts = "60s"
[[phase.fault]]
kind = "partition"
between = ["cut", "!cut"]
[[phase]]
name = "recovery"
lasts = "10s"
[[expect]]
id = "one-leads"
during = "split"
always = "count(coordinator.leads) <= 1"
)toml",
                                           "x.toml");
  ASSERT_TRUE(experiment) << experiment.error().message;
  LiveListener listener(runs_, *experiment, cluster_, next_);
  listener.run_started(1);
  listener.phase("baseline", 10s);
  EXPECT_EQ(shown(), 0U);
  listener.phase("split", 60s);
  EXPECT_EQ(shown(), 1U);
  listener.phase("recovery", 10s);
  EXPECT_EQ(shown(), 0U);
}

}  // namespace
}  // namespace zq
