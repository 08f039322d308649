#include "controller/systems/in_pods.h"

#include <nlohmann/json.hpp>

#include "controller/systems/common/write_clients.h"
#include "controller/systems/member_roles.h"
#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

// Two pods are on n3, and one is on n1.
class InPodsTest : public testing::Test {
 protected:
  InPodsTest() {
    system_.selector = "app=store";
    system_.members = {pod_at("s-0", 2, "10.98.3.1"), pod_at("s-1", 2, "10.98.3.12"), pod_at("s-2", 0, "10.98.1.1")};
    system_.traits = known_kinds().at("etcd");
    adapter_ = adapter_of(cluster_);
  }
  static MemberPod pod_at(const char* name, NodeId node, const char* address) {
    return {name, node, {IpAddress::parse(address).value()}};
  }
  std::vector<Sample> reports(std::size_t index, const std::string& role) {
    const MemberPod& pod = system_.members[index];
    return adapter_->interpret(answer(pod.node, "etcd/status@" + pod.name, fixture("etcd-status-" + role + ".json")));
  }
  static std::string target_of(const std::vector<NodeQuery>& queries, const std::string& pod) {
    for (const NodeQuery& query : queries) {
      if (query.query.id() == "etcd/health@" + pod) return fmt::format("{} {}", query.node, query.query.http().url());
    }
    return "";
  }
  std::vector<Voter> voters_at(const std::vector<std::string>& hosts) {
    nlohmann::json list;
    for (const std::string& host : hosts) list["members"].push_back({{"ID", host}, {"peerURLs", {"http://" + host}}});
    adapter_->interpret(answer(0, "etcd/members@s-2", list.dump()));
    return voters_among(cluster_, system_, adapter_->members());
  }

  Cluster cluster_ = coordinator_cluster("etcd", "http://{ip}:2379");
  SystemSpec& system_ = cluster_.systems[0];
  std::unique_ptr<Adapter> adapter_;
};

TEST_F(InPodsTest, EachPodOfANodeHasItsOwnQueriesAndSeries) {
  EXPECT_EQ(target_of(adapter_->queries(), "s-1"), "2 http://10.98.3.12:2379/health");
  EXPECT_EQ(value_of(reports(1, "leader"), "coordinator.leads", {{"pod", "s-1"}, {"node", "n3"}, {"zone", "c"}}), 1);
  EXPECT_EQ(value_of(reports(0, "follower"), "coordinator.leads", {{"pod", "s-0"}, {"node", "n3"}}), 0);
  EXPECT_EQ(adapter_->leader(), 2U);
  reports(0, "leader");
  EXPECT_EQ(adapter_->leader(), std::nullopt);
}

TEST_F(InPodsTest, EachPodIsAVoterUnderItsAddressOrItsDnsName) {
  const std::vector<NodeId> nodes{0, 2, 2};
  EXPECT_EQ(nodes_of_voters(voters_among(cluster_, system_, {})), nodes);
  const std::vector<Voter> voters = voters_at({"10.98.3.1", "s-1.store.shop.svc", "s-2"});
  EXPECT_EQ(nodes_of_voters(voters), nodes);
  EXPECT_TRUE(are_all_up(voters));
  EXPECT_FALSE(are_all_up(voters_at({"s-0", "s-1", "s-2", "s-3"})));
}

TEST_F(InPodsTest, FollowsAPodToAnotherNodeAndAddress) {
  std::vector<MemberPod> pods = system_.members;
  pods[0] = pod_at("s-0", 1, "10.98.2.5");
  adapter_->move_members(pods);
  const std::vector<NodeQuery> changed = adapter_->take_changed_queries();
  EXPECT_EQ(target_of(changed, "s-0"), "2 http://10.98.2.5:2379/health");
  EXPECT_EQ(target_of(changed, "s-1"), "2 http://10.98.3.12:2379/health");
  EXPECT_TRUE(adapter_->take_changed_queries().empty());
  EXPECT_EQ(nodes_of_voters(voters_at({"10.98.2.5", "s-1", "s-2"})), (std::vector<NodeId>{0, 1, 2}));
  reports(0, "leader");
  reports(1, "follower");
  EXPECT_EQ(adapter_->leader(), 1U);
}

TEST_F(InPodsTest, EachNodeWritesThroughOneOfItsPods) {
  const auto queries =
      make_write_clients(cluster_, system_, "run", {.every = std::chrono::seconds(1)}).value()->queries();
  ASSERT_EQ(queries.size(), 2U);
  EXPECT_EQ(queries[1].node, 2U);
  EXPECT_EQ(queries[1].query.load().arguments(2), "http://10.98.3.1:2379");
}

TEST_F(InPodsTest, RabbitMqGetsItsCookieInNoArgument) {
  system_.kind = "rabbitmq";
  system_.endpoint = "{ip}:5672";
  system_.traits = known_kinds().at("rabbitmq");
  system_.options["cookie"] = "secret:rabbit/cookie";
  std::size_t commands = 0;
  for (const NodeQuery& query : adapter_of(cluster_)->queries()) {
    if (!query.query.has_exec()) continue;
    ++commands;
    EXPECT_EQ(std::ranges::count(query.query.exec().argv(), "secret:rabbit/cookie"), 0);
    EXPECT_EQ(query.query.exec().login().variables().at("ERLANG_COOKIE_PASSWORD"), "secret:rabbit/cookie");
  }
  EXPECT_EQ(commands, 3U);
}

TEST_F(InPodsTest, TheChartAllowsTheUnprivilegedProgramsOfTheShippedStores) {
  std::ifstream file(std::string(ZQ_SOURCE_DIR) + "/agent/package/chart/values.yaml");
  const std::string values{std::istreambuf_iterator<char>(file), {}};
  const std::string plain = "{ip}:1", url = "http://{ip}:1";
  const std::map<std::string, std::string> endpoints{
      {"consul", url},  {"etcd", url},       {"mongodb", plain},        {"nats", url},
      {"patroni", url}, {"rabbitmq", plain}, {"redis-sentinel", plain}, {"zookeeper", plain}};
  for (const auto& [kind, endpoint] : endpoints) {
    system_.kind = kind;
    system_.endpoint = endpoint;
    system_.traits = known_kinds().at(kind);
    for (const NodeQuery& query : adapter_of(cluster_)->queries()) {
      if (!query.query.exec().unprivileged()) continue;
      const std::string& program = query.query.exec().argv(0);
      EXPECT_NE(values.find(fmt::format("\"{}\",", program)), std::string::npos) << kind << " runs " << program;
    }
  }
}

}  // namespace
}  // namespace zq::test
