// Runs the catalogue's experiments against real clusters. Each takes a minute or more.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::IsEmpty;

struct Case {
  const char* name;
  const char* experiment;
  const char* cluster;
};

void PrintTo(const Case& test_case, std::ostream* out) { *out << test_case.name; }

class Systems : public ::testing::TestWithParam<Case> {};

TEST_P(Systems, BehaveAsPredicted) {
  Workspace work(GetParam().cluster);
  const auto done = run_to_end(work.run_command(GetParam().experiment), seconds(420));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_THAT(done.out, testing::Not(testing::HasSubstr("[keys-left]")));
  const Store store = work.store();
  const RunRecord run = value_of(store.run(1));
  EXPECT_EQ(run.verdict, RunVerdict::kPassed) << run.reason;
  const auto verdicts = store.verdicts(1);
  ASSERT_TRUE(verdicts);
  EXPECT_FALSE(verdicts->empty());
  for (const NodeRecord& node : value_of(store.nodes(1))) {
    EXPECT_FALSE(node.dump_before.empty()) << node.name;
    EXPECT_EQ(node.dump_before, node.dump_after) << node.name;
  }
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

// What users copy first has to work.
TEST(Help, ItsRecipeStarts) {
  const std::string help = value_of(read_file(source_dir() + "/docs/systems.md"));
  const std::string fence = "```toml recipe\n";
  const std::size_t from = help.find(fence) + fence.size();
  const Workspace work("etcd-1.toml", [](std::string& cluster) {
    replace_all(cluster, source_dir() + "/experiments/recipes/etcd.toml", "help.toml");
    replace_all(cluster, "{ name = \"b1\",", "{ name = \"b1\", roles = [\"agent\"],");
  });
  (void)work.file("help.toml", help.substr(from, help.find("```", from) - from));
  const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(90));
  EXPECT_EQ(up.exit_code, 0) << up.out << up.err;
  const auto down = run_to_end({zonequake(), "testbed", "down", "--name", work.name()}, seconds(60));
  EXPECT_EQ(down.exit_code, 0) << down.out << down.err;
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

// A real system for which a sentence of the DC/OS guide is false: the judge must say so, and by which
// observation. A master that is cut off with its clients goes on acknowledging what is lost at the
// heal.
TEST(UnsoundSystems, RedisSentinelLosesAcknowledgedWrites) {
  Workspace work("redis-sentinel-3.toml");
  const auto done = run_to_end(work.run_command("t2-c6-coordinator-leader-zone"), seconds(420));
  EXPECT_EQ(done.exit_code, 1) << done.out << done.err;
  const Store store = work.store();
  EXPECT_EQ(value_of(store.run(1)).verdict, RunVerdict::kFailed);
  std::map<std::string, std::string> verdicts;
  for (const Check& verdict : value_of(store.verdicts(1))) {
    verdicts[verdict.expectation] = to_string(verdict.verdict);
  }
  EXPECT_EQ(verdicts["old-leader-gives-up"], "refuted") << done.out;
  EXPECT_EQ(verdicts["nothing-acknowledged-is-lost"], "refuted") << done.out;
  EXPECT_EQ(verdicts["new-leader-elsewhere"], "confirmed") << done.out;
  // The old master loses writes until it steps down, long after the heal.
  MonoTime stepped_down{}, last_write{};
  for (const Series& series : value_of(store.series(1))) {
    if (series.signal == "write.attempted") last_write = std::max(last_write, series.segments.back().from);
    if (series.signal == "coordinator.leads") stepped_down = std::max(stepped_down, series.segments.back().from);
  }
  EXPECT_GT(last_write, stepped_down);
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

// Ten seconds after it has lost a replica, this master refuses all writes, but still reports its role.
TEST(UnsoundSystems, RedisThatNeedsAllReplicasServesOnlyReads) {
  const std::string shipped = source_dir() + "/experiments/recipes/redis-sentinel.toml";
  const Workspace work("redis-sentinel-3.toml",
                       [&](std::string& cluster) { replace_all(cluster, shipped, "strict.toml"); });
  std::string recipe = value_of(read_file(shipped));
  replace_all(recipe, "echo 'appendonly yes'", "echo 'min-replicas-to-write 2'");
  (void)work.file("strict.toml", recipe);
  std::string experiment =
      value_of(read_file(source_dir() + "/experiments/catalogue/t2-c5-coordinator-follower-zone.toml"));
  replace_all(experiment, "reregister_max + 30s", "20s");
  const auto done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(300));
  EXPECT_EQ(done.exit_code, 1) << done.out << done.err;
  std::map<std::string, std::string> verdicts;
  for (const Check& verdict : value_of(work.store().verdicts(1)))
    verdicts[verdict.expectation] = to_string(verdict.verdict);
  EXPECT_EQ(verdicts["majority-serves-writes"], "refuted") << done.out;
  EXPECT_EQ(verdicts["majority-serves-reads"], "confirmed") << done.out;
}

INSTANTIATE_TEST_SUITE_P(
    Catalogue, Systems,
    ::testing::Values(Case{"SwarmControl", "control-scheduler", "swarm-one-zone.toml"},
                      Case{"SwarmAgentZonePartitioned", "t1-c2-agent-zone-partitioned", "swarm-one-zone.toml"},
                      Case{"SwarmAgentZoneFails", "t1-c1-agent-zone-fails", "swarm-one-zone.toml"},
                      Case{"SwarmMastersZoneFails", "t1-c3-masters-zone-fails", "swarm-one-zone.toml"},
                      Case{"SwarmAcrossZonesControl", "control-scheduler", "swarm-t2"},
                      Case{"ZookeeperControl", "control-coordinator", "zookeeper-3.toml"},
                      Case{"ZookeeperLeaderZone", "t2-c6-coordinator-leader-zone", "zookeeper-3.toml"},
                      Case{"ZookeeperFiveLeaderZone", "t2-c6-coordinator-leader-zone", "zookeeper-5.toml"},
                      Case{"EtcdControl", "control-coordinator", "etcd-3.toml"},
                      Case{"EtcdSharedAddress", "t2-x5-shared-address", "etcd-same-ip"},
                      Case{"EtcdPeerPortBesideOtherNodes", "t2-c6-etcd-peer-port", "etcd-t2"},
                      Case{"EtcdLeaderZone", "t2-c6-coordinator-leader-zone", "etcd-3.toml"}),
    [](const auto& instance) { return std::string(instance.param.name); });

// These need `scripts/setup NAME`.
INSTANTIATE_TEST_SUITE_P(Files, Systems,
                         ::testing::Values(Case{"Consul", "t2-c6-coordinator-leader-zone", "consul-3.toml"},
                                           Case{"NatsLatency", "t2-x1-coordinator-latency", "nats-3.toml"},
                                           Case{"Nats", "t2-c6-coordinator-leader-zone", "nats-3.toml"},
                                           Case{"Patroni", "t1-c3-coordinators-return-in-steps", "patroni-t1"}),
                         [](const auto& instance) { return std::string(instance.param.name); });

TEST(Etcd, KeepsNoKeysOfAnExperimentThatDoesNotApply) {
  Workspace work("etcd-3.toml");
  const auto done = run_to_end(work.run_command("t2-r4-quorum-in-another-zone"), seconds(120));
  EXPECT_EQ(value_of(work.store().run(1)).end_cause, FindingCode::kExperimentUnfit) << done.out << done.err;
  EXPECT_THAT(done.out, testing::Not(testing::HasSubstr("[keys-left]")));
}

// A server that was killed returns without a vote. Until it has one again, a fault on another would cost the quorum.
TEST(Consul, ItsTestbedTakesAFaultRightAfterAServerHasReturned) {
  Workspace work("consul-t2");
  const auto done =
      run_to_end(work.run_command("t2-c5-coordinator-leader-zone-dies", {"t2-c6-leader-paused"}), seconds(420));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(2)).verdict, RunVerdict::kPassed);
}

TEST(Nomad, ItsTestbedTakesAFaultRightAfterAServerHasReturned) {
  Workspace work("nomad-3.toml");
  const auto done = run_to_end(work.run_command("t2-c5-leader-zone-dies", {"t2-c5-follower-zone"}), seconds(600));
  EXPECT_NE(value_of(work.store().run(2)).verdict, RunVerdict::kInvalid) << done.out << done.err;
}

// After an election, a secondary of MongoDB 5.0.3 tries for 30 s to connect to the lost member before it replicates.
TEST(Mongodb, AcknowledgesNoWriteLongAfterTheElection) {
  Workspace work("mongodb-3.toml");
  const auto done = run_to_end(work.run_command("t2-c6-coordinator-leader-zone"), seconds(420));
  EXPECT_THAT(value_of(work.store().verdicts(1)),
              testing::Contains(testing::AllOf(testing::Field(&Check::expectation, "member-not-served"),
                                               testing::Field(&Check::verdict, VerdictKind::kRefuted))))
      << done.out << done.err;
}

// The run's verdict varies, because Nomad also marks healthy clients down if they happen to use the isolated server.
TEST(Nomad, ReschedulesTheCanariesOfAnIsolatedZone) {
  Workspace work("nomad-3.toml");
  const auto done = run_to_end(work.run_command("t2-c5-follower-zone"), seconds(420));
  EXPECT_THAT(value_of(work.store().verdicts(1)),
              testing::Contains(testing::AllOf(testing::Field(&Check::expectation, "rescheduled-elsewhere"),
                                               testing::Field(&Check::verdict, VerdictKind::kConfirmed))))
      << done.out << done.err;
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

}  // namespace
}  // namespace zq::e2e
