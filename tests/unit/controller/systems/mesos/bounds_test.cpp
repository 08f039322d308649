// Tests the bounds of Mesos and Marathon with realistic flags.
#include "controller/systems/mesos/bounds.h"

#include "tests/unit/controller/systems/mesos/mesos_support.h"

namespace zq::test {
namespace {

std::map<std::string, Adapter::Bound> bounds_with(const std::string& master_flags, const std::string& agent_flags,
                                                  const std::string& rto_max_ms) {
  const auto adapter = adapter_of(mesos_cluster());
  EXPECT_TRUE(adapter->bounds().empty()) << "no master has reported its flags";
  feed_mesos_timeouts(*adapter, "mesos", master_flags, agent_flags, rto_max_ms);
  for (const auto& [name, bound] : adapter->bounds()) {
    EXPECT_GT(bound.seconds, 0) << name;
    EXPECT_FALSE(bound.derivation.empty()) << name;
  }
  return adapter->bounds();
}

TEST(MesosBounds, FollowStockFlags) {
  auto bounds = bounds_with(fixture("mesos/master-flags.json"), fixture("mesos/agent-flags.json"), "120000\n");
  EXPECT_EQ(bounds["ping_deadline"].seconds, 75);
  EXPECT_EQ(bounds["unreachable_min"].seconds, 74);
  EXPECT_EQ(bounds["unreachable_max"].seconds, 75 + 15 + 20 + 3);
  EXPECT_NEAR(bounds["safe_cut_max"].seconds, 51, 1e-9);
  EXPECT_EQ(bounds["leader_exit_max"].seconds, 12 + 10 + 3) << "(syncLimit + 1) ticks outlast 2S/3";
  const double elect = 12 + 2 + 20 + 10 + 2 + 2;
  EXPECT_EQ(bounds["election_max"].seconds, elect + 3);
  EXPECT_EQ(bounds["registry_serves_max"].seconds, elect + 60 + 3);
  EXPECT_NEAR(bounds["overlap_max"].seconds, 22 - 20.0 / 3 + 3, 1e-9);
  EXPECT_EQ(bounds["unreachable_new_leader_max"].seconds, elect + 600 + 20 + 3);
  EXPECT_EQ(bounds["reregister_max"].seconds, 60 + 120 + 15 + 3);
  EXPECT_EQ(bounds["registration_backoff"].seconds, 1);
  EXPECT_EQ(bounds["zk_session_timeout"].seconds, 10);
  EXPECT_FALSE(bounds.contains("agent_removal_spacing"));
}

TEST(MesosBounds, HoldWhicheverMasterLeads) {
  const auto adapter = adapter_of(mesos_cluster());
  feed_mesos_timeouts(*adapter, "mesos", R"({"flags":{}})", R"({"flags":{}})", "");
  adapter->interpret(answer(kM2, "mesos/master-flags", R"({"flags":{"max_agent_ping_timeouts":"2"}})"));
  auto bounds = adapter->bounds();
  EXPECT_EQ(bounds["unreachable_min"].seconds, 29);
  EXPECT_LT(bounds["safe_cut_max"].seconds, 30);
  EXPECT_EQ(bounds["unreachable_max"].seconds, 75 + 15 + 20 + 3);
}

TEST(MesosBounds, FollowDcosFlags) {
  auto bounds = bounds_with(R"({"flags":{"max_slave_ping_timeouts":"20","slave_removal_rate_limit":"1/20mins",)"
                            R"("registry_store_timeout":"60secs"}})",
                            R"({"flags":{}})", "");
  EXPECT_EQ(bounds["ping_deadline"].seconds, 300);
  EXPECT_EQ(bounds["agent_removal_spacing"].seconds, 1200);
  EXPECT_EQ(bounds["unreachable_max"].seconds, 300 + 15 + 1200 + 60 + 3)
      << "one agent in each zone, which may wait for a permit";
  EXPECT_NEAR(bounds["safe_cut_max"].seconds, 204.6, 1e-9);
  EXPECT_EQ(bounds["tcp_rto_max"].seconds, 120) << "a kernel without the sysctl";
}

TEST(MesosBounds, TheLargestZoneWaitsForTheLimiter) {
  Cluster cluster = mesos_cluster();
  for (int i = 0; i < 9; ++i) {
    cluster.nodes.push_back(make_node("b" + std::to_string(i), "b", {"agent"}, "10.77.1." + std::to_string(i + 1)));
  }
  const auto adapter = adapter_of(cluster);
  feed_mesos_timeouts(*adapter, "mesos", R"({"flags":{"agent_removal_rate_limit":"6/1mins"}})", R"({"flags":{}})", "");
  EXPECT_EQ(adapter->bounds()["unreachable_max"].seconds, 75 + 15 + 10 * 10 + 20 + 3);
}

TEST(MesosBounds, FollowTheSession) {
  auto bounds = bounds_with(R"({"flags":{"zk_session_timeout":"4secs","agent_ping_timeout":"1secs",)"
                            R"("max_agent_ping_timeouts":"5"}})",
                            R"({"flags":{"zk_session_timeout":"4secs"}})", "2000\n");
  EXPECT_EQ(bounds["unreachable_min"].seconds, 4);
  EXPECT_EQ(bounds["leader_exit_max"].seconds, 12 + 4 + 3);
  EXPECT_EQ(bounds["reregister_max"].seconds, 60 + 2 + 1 + 3);
  EXPECT_NEAR(bounds["safe_cut_max"].seconds, 3.0, 1e-9);
}

TEST(MesosBounds, SafeCutsEndWithTheLastRetransmission) {
  EXPECT_NEAR(longest_safe_partition(75, 120), 51, 1e-9);
  EXPECT_NEAR(longest_safe_partition(300, 120), 204.6, 1e-9);
  EXPECT_NEAR(longest_safe_partition(5, 120), 3, 1e-9);
  EXPECT_NEAR(longest_safe_partition(5.5, 2), 5, 1e-9) << "0.2, 0.6, 1.4, 3, then each 2 s";
  EXPECT_EQ(longest_safe_partition(0.1, 120), 0);
}

TEST(MesosBounds, TakeUnreportedZooKeeperTimeoutsFromOptions) {
  Cluster cluster = mesos_cluster();
  cluster.systems.pop_back();
  cluster.systems[0].options = {{"zk_tick_ms", "500"}, {"zk_sync_limit", "4"}};
  const auto adapter = adapter_of(cluster);
  feed_mesos_timeouts(*adapter, "mesos", R"({"flags":{}})", R"({"flags":{}})", "");
  const auto exit = adapter->bounds()["leader_exit_max"];
  EXPECT_NEAR(exit.seconds, 20.0 / 3 + 10 + 3, 1e-9) << "2S/3 outlasts (4 + 1) x 0.5 s";
  EXPECT_NE(exit.derivation.find("options"), std::string::npos);
  EXPECT_EQ(exit.leeway, 0);
  EXPECT_NEAR(adapter->bounds()["election_max"].leeway, 90 * 0.5, 1e-9) << "only initLimit is assumed";
}

}  // namespace
}  // namespace zq::test
