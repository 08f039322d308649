#include "agent/base/text.h"
#include "controller/systems/common/write_clients.h"
#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

class RedisSentinelTest : public ::testing::Test {
 protected:
  std::vector<Sample> ask(NodeId node, const char* what, const std::string& body) {
    auto samples = adapter_->interpret(answer(node, std::string("redis-sentinel/") + what, body, 0));
    expect_known_names(samples);
    return samples;
  }
  std::vector<Sample> opinion(NodeId node, std::string master, std::string replicas) {
    ask(node, "master", master);
    return ask(node, "replicas", replicas);
  }
  static std::string server(const std::string& ip, const std::string& flags) {
    return R"({"ip":")" + ip + R"(","flags":")" + flags + "\"}";
  }

  Cluster cluster_ = coordinator_cluster("redis-sentinel", "{ip}:26379");
  std::unique_ptr<Adapter> adapter_ = adapter_of(cluster_);
};

TEST_F(RedisSentinelTest, ReportsTheEpochAndRestarts) {
  EXPECT_EQ(value_of(ask(0, "master", fixture("redis-sentinel-master.json")), "coordinator.term", {}), 0);
  ask(0, "sentinel", "run_id:1");
  for (const char digit : {'a', 'a', 'b'}) ask(0, "info", "run_id:" + std::string(40, digit));
  EXPECT_EQ(value_of(ask(0, "role", fixture("redis-role-master.json")), "process.restarts", {}), 1);
}

TEST_F(RedisSentinelTest, TheExitOfASentinelCountsLikeThatOfItsServer) {
  const auto poll = [&](const char* signal) {
    ask(0, "info", "run_id:a");
    return value_of(ask(0, "role", fixture("redis-role-master.json")), signal, {});
  };
  EXPECT_EQ(poll("process.up"), 1);
  ask(0, "sentinel", "run_id:1");
  EXPECT_EQ(poll("process.restarts"), 0);
  ask(0, "sentinel", "run_id:2");
  EXPECT_EQ(poll("process.restarts"), 1);
  adapter_->interpret(silence(0, "redis-sentinel/sentinel", kRefused));
  EXPECT_EQ(poll("process.up"), 0);
  ask(0, "sentinel", "run_id:3");
  EXPECT_EQ(poll("process.restarts"), 2);
}

TEST_F(RedisSentinelTest, AMasterLeadsWhateverItsPeersThink) {
  const auto master = ask(0, "role", fixture("redis-role-master.json"));
  EXPECT_EQ(value_of(master, "coordinator.leads", {}), 1);
  EXPECT_EQ(value_of(master, "coordinator.serves", {}), 1);
  const auto replica = ask(1, "role", fixture("redis-role-replica.json"));
  EXPECT_EQ(value_of(replica, "coordinator.leads", {}), 0);
  EXPECT_EQ(value_of(replica, "coordinator.serves", {}), 1);
  const auto alone = ask(1, "role", R"(["slave","10.66.1.1",6379,"connect",5])");
  EXPECT_EQ(value_of(alone, "coordinator.serves", {}), 0) << "its link is down";
}

TEST_F(RedisSentinelTest, SilenceAndRubbishAreNotZero) {
  const auto refused = silence(0, "redis-sentinel/role", kRefused);
  EXPECT_EQ(value_of(adapter_->interpret(refused), "coordinator.leads", {}), 0);
  auto cannot_connect = answer(0, "redis-sentinel/role", "", 1);
  cannot_connect.observation.set_error("Could not connect to Redis: Connection refused");
  EXPECT_EQ(value_of(adapter_->interpret(cannot_connect), "coordinator.leads", {}), 0);
  const auto hangs = adapter_->interpret(silence(0, "redis-sentinel/role", kTimedOut));
  EXPECT_EQ(value_of(hangs, "coordinator.leads", {}), std::nullopt);
  EXPECT_EQ(value_of(hangs, "coordinator.serves", {}), 0);
  for (const char* body : {"", "[]", "{}", "[5]", R"(["slave"])", R"(["sentinel",[]])", "\xff"}) {
    EXPECT_TRUE(all_unknown(ask(0, "role", body))) << body;
  }
}

TEST_F(RedisSentinelTest, OnlyAnAnsweredPingIsContact) {
  std::string unanswered = fixture("redis-sentinel-master.json");
  replace_all(unanswered, R"("last-ping-sent":"0")", R"("last-ping-sent":"558")");
  ask(1, "master", unanswered);
  EXPECT_TRUE(adapter_->contacts().empty());
  ask(1, "master", fixture("redis-sentinel-master.json"));
  ASSERT_EQ(adapter_->contacts().size(), 1U);
  const Contact contact = adapter_->contacts().front();
  EXPECT_EQ(std::pair(contact.from, contact.to), std::pair(0U, 1U));
  EXPECT_EQ(contact.before, answer(1, "", "").at - std::chrono::milliseconds(558));
}

TEST_F(RedisSentinelTest, MembersAreAsEachSentinelSeesThem) {
  const auto healthy = opinion(0, fixture("redis-sentinel-master.json"), fixture("redis-sentinel-replicas.json"));
  EXPECT_EQ(value_of(healthy, "member.state", {{"node", "n1"}, {"seen_by", "n1"}}), 1);
  EXPECT_EQ(value_of(healthy, "member.state", {{"node", "n2"}, {"seen_by", "n1"}}), 1);
  const auto down =
      opinion(1, server("10.66.2.1", "master"),
              "[" + server("10.66.1.1", "s_down,slave,disconnected") + "," + server("fd66::3:1", "slave") + "]");
  EXPECT_EQ(value_of(down, "member.state", {{"node", "n1"}, {"seen_by", "n2"}}), 0);
  EXPECT_EQ(value_of(down, "member.state", {{"node", "n3"}, {"seen_by", "n2"}}), 1);
  EXPECT_TRUE(all_unknown(ask(1, "replicas", "[{}]")));
}

TEST_F(RedisSentinelTest, ANodeWithOnlyASentinelIsHealthyButOneWithADeadServerIsNot) {
  const auto without_server = [&](NodeId node, const char* signal) {
    return value_of(adapter_->interpret(silence(node, "redis-sentinel/role", kRefused)), signal, {});
  };
  EXPECT_EQ(without_server(2, "process.up"), std::nullopt) << "its sentinel has not listed the servers yet";
  const std::string master = server("10.66.1.1", "master"), replicas = "[" + server("10.66.2.1", "slave") + "]";
  for (const NodeId node : {1U, 2U}) opinion(node, master, replicas);
  EXPECT_EQ(value_of(opinion(0, master, replicas), "member.state", {{"node", "n3"}, {"seen_by", "n1"}}), std::nullopt);
  for (const char* const signal : {"process.up", "coordinator.serves"}) {
    EXPECT_EQ(without_server(2, signal), 1) << signal;
    EXPECT_EQ(without_server(1, signal), 0) << signal;
  }

  opinion(1, master, "[]");
  EXPECT_EQ(without_server(1, "process.up"), 0) << "a failover can leave a server out of both lists";
  opinion(2, server("10.66.1.1", "s_down,master"), replicas);
  EXPECT_EQ(without_server(2, "coordinator.serves"), 0) << "it has lost the master";
  adapter_->interpret(silence(2, "redis-sentinel/sentinel", kRefused));
  EXPECT_EQ(without_server(2, "process.up"), 0);
}

TEST_F(RedisSentinelTest, ThereIsNoLeaderWhileTwoServersAreMasters) {
  ask(0, "role", R"(["master",1,[]])");
  ask(1, "role", R"(["master",1,[]])");
  EXPECT_EQ(adapter_->leader(), std::nullopt);
  ask(0, "role", fixture("redis-role-replica.json"));
  EXPECT_EQ(adapter_->leader(), NodeId{1});
}

TEST_F(RedisSentinelTest, BoundsAreMadeOfTheSentinelsTimeouts) {
  EXPECT_FALSE(adapter_->ready());
  EXPECT_FALSE(adapter_->bounds().contains("election_max"));
  ask(0, "master", fixture("redis-sentinel-master.json"));
  ask(0, "info", R"("# Server\r\nredis_version:7.0.15\r\nredis_git_sha1:0\r\n")");
  ask(0, "tcp", "1000\n");
  EXPECT_TRUE(adapter_->ready());
  EXPECT_EQ(adapter_->version(), "7.0.15");
  ask(0, "info", "redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.0\r\n");
  EXPECT_EQ(adapter_->version(), "7.0.15, Valkey 9.1.0");
  const auto bounds = adapter_->bounds();
  EXPECT_EQ(bounds.at("down_after").seconds, 1);
  EXPECT_EQ(bounds.at("failover_timeout").seconds, 3);
  // 1 + 2 x 1 + 1 + 3 + 1, again after 2 x 3 + 1, and a polling delay of 3.
  EXPECT_EQ(bounds.at("election_max").seconds, 18);
  // 1 + 15 + 8 + 10 + 5 + 3.
  EXPECT_EQ(bounds.at("reregister_max").seconds, 42);
}

TEST_F(RedisSentinelTest, TheClientIsReportedTheMastersName) {
  cluster_.systems[0].options["master"] = "main";
  const auto writers = make_write_clients(cluster_, cluster_.systems[0], "r", {});
  ASSERT_TRUE(writers) << writers.error().message;
  EXPECT_EQ((*writers)->queries().at(0).query.load().arguments(2), "10.66.1.1:26379/main");
}

}  // namespace
}  // namespace zq::test
