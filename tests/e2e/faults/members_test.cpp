// The quorum rule on a real etcd whose members are not three healthy voters.
#include <gmock/gmock.h>

#include <csignal>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "results/records/findings.h"
#include "results/records/recorded_plan.h"
#include "tests/support/zonequake.h"

namespace zq::e2e::members {
namespace {

using namespace std::chrono_literals;

constexpr const char* kIsolateZoneA = R"toml(title = "Zone a is isolated"
client = [{ kind = "writes", system = "etcd" }]
[[phase]]
name  = "baseline"
lasts = "6s"
[[phase]]
name  = "split"
lasts = "12s"
fault = [{ kind = "partition", between = ["zone:a", "!zone:a"] }]
[[phase]]
name  = "recovery"
lasts = "30s"
until = "steady"
[[expect]]
id     = "majority-writes"
during = "split"
once   = "min(increase(write.acknowledged{zone!=a})) >= 10"
within = "10s"
)toml";

constexpr const char* kLearnerProcess = R"toml(
[[process]]
name = "learner"
on = "role:learner"
command = ["/bin/sh", "-c", """
  until etcdctl --endpoints 10.66.1.1:2379 member add e4 --learner --peer-urls http://{host}:2380; do sleep 1; done
  exec etcd --name e4 --data-dir {data}/etcd --initial-cluster-state existing \
    --listen-peer-urls http://{host}:2380 --initial-advertise-peer-urls http://{host}:2380 \
    --listen-client-urls http://{host}:2379 --advertise-client-urls http://{host}:2379 \
    --initial-cluster e4=http://{host}:2380,{each role:master; ,; {name}=http://{host}:2380}"""]
ready = { http = "http://{host}:2379/health", contains = "true", timeout = "60s" }
)toml";

void kill_etcd(const Workspace& work, const std::string& node) {
  const std::string pids = run_to_end({"/bin/ip", "netns", "pids", work.netns(node)}, 10s).out;
  for (const std::string_view pid : lines_of(pids)) {
    if (read_file(fmt::format("/proc/{}/comm", pid)).value_or("") == "etcd\n")
      ::kill(std::stoi(std::string(pid)), SIGKILL);
  }
}

TEST(EtcdMembers, ALearnerHasNoVoteAndGetsNoWrites) {
  const Workspace recipes("etcd-3.toml");
  const std::string recipe = recipes.file(
      "learner.toml", value_of(read_file(source_dir() + "/experiments/recipes/etcd.toml")) + kLearnerProcess);
  const Workspace work("etcd-3.toml", [&](std::string& text) {
    replace_all(text, "recipe = ", "recipe = '" + recipe + "' # ");
    replace_all(text, "role:master", "all");
    replace_all(text, R"({ name = "e1")",
                R"({ name = "e4", roles = ["learner"], addresses = ["10.66.1.2"] }, { name = "e1")");
  });
  // Zone a has half of the nodes, so only the live members show that it can be spared.
  const Finished up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, 120s);
  ASSERT_EQ(up.exit_code, 0) << up.out << up.err;
  const Finished spare = run_to_end(
      {zonequake(), "run", work.file("e.toml", kIsolateZoneA), "--cluster", work.cluster_file(), "--db", work.db()},
      180s);
  EXPECT_EQ(spare.exit_code, 0) << spare.out << spare.err;
  EXPECT_THAT(RecordedPlan::parse(value_of(work.store().run(1)).plan_json).systems.at(0).voters,
              testing::ElementsAre("e1", "e2", "e3"));
}

TEST(EtcdMembers, ADeadVoterPreventsOrEndsThePartition) {
  for (const bool is_early : {true, false}) {
    const Workspace work("etcd-3.toml");
    std::string text = kIsolateZoneA;
    replace_all(text, "client = ", "# ");
    replace_all(text, "min(increase(write.acknowledged{zone!=a})) >= 10", "min(coordinator.serves) == 0");
    Running run(work.run_command(work.file("e.toml", text)));
    ASSERT_TRUE(run.wait_for_output(is_early ? "baseline for" : "split for", 90s)) << run.output();
    kill_etcd(work, "e3");
    const Finished done = run.wait(90s);
    const RunRecord record = value_of(work.store().run(1));
    EXPECT_EQ(record.end_cause, is_early ? FindingCode::kNotReady : FindingCode::kQuorumLost) << done.out;
    EXPECT_EQ(record.fault_mono_ns.has_value(), !is_early);
  }
}

TEST(EtcdMembers, AVoterWithoutAnAgentIsUnknown) {
  const Workspace work("etcd-3.toml",
                       [](std::string& text) { replace_all(text, R"("e3",)", R"("e3", agent = "none",)"); });
  const Finished refused = run_to_end(work.run_command(work.file("e.toml", kIsolateZoneA)), 90s);
  EXPECT_THAT(refused.err, testing::HasSubstr("quorum-at-risk"));
  const std::string steady =
      "limits.quorum_loss = true\nsteady = { holds = ['min(coordinator.serves) == 1'], timeout = '6s' }\n";
  const Finished done = run_to_end(work.run_command(work.file("e.toml", steady + kIsolateZoneA)), 120s);
  EXPECT_EQ(value_of(work.store().run(1)).end_cause, FindingCode::kNotSteady) << done.out << done.err;
}

}  // namespace
}  // namespace zq::e2e::members
