#include "controller/systems/member_roles.h"

#include <gmock/gmock.h>

#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

class MemberRoles : public testing::Test {
 protected:
  using States = std::vector<Voter::State>;
  static constexpr Voter::State kSeen = Voter::State::kUp, kUnseen = Voter::State::kUnobserved;

  MemberRoles() { cluster_.systems[0].traits.voters = Voters::kAll; }

  void list(NodeId from, const std::string& members) {
    Answer listed = answer(from, "etcd/members", "{\"members\": [" + members + "]}");
    listed.at = now_ += std::chrono::seconds(1);
    etcd_->interpret(listed);
  }

  States voters() const {
    States states;
    for (const Voter& voter : voters_among(cluster_, cluster_.systems[0], etcd_->members()))
      states.push_back(voter.state);
    return states;
  }

  Cluster cluster_ = coordinator_cluster("etcd", "http://{ip}:2379");
  const std::unique_ptr<Adapter> etcd_ = adapter_of(cluster_);
  MonoTime now_;
};

TEST_F(MemberRoles, ALearnerHasNoVoteAndNoClientsUntilItIsPromoted) {
  list(1, R"({"ID": "1", "name": "n1"}, {"ID": "2", "name": "n2", "isLearner": true})");
  EXPECT_EQ(voters(), States{kSeen});
  EXPECT_FALSE(takes_clients(cluster_, 1, etcd_->members()));
  list(0, R"({"ID": "1", "name": "n1"}, {"ID": "2", "name": "n2"})");
  EXPECT_EQ(voters(), (States{kSeen, kSeen}));
  EXPECT_TRUE(takes_clients(cluster_, 1, etcd_->members()));
}

TEST_F(MemberRoles, AVoterThatNoAgentQueriesIsUnobserved) {
  cluster_.nodes[1].agent = kNoAgent;
  list(0,
       R"({"ID": "1", "name": "n1"}, {"ID": "2", "name": "n1"}, {"ID": "3", "name": "n2"}, {"ID": "4", "name": "x"})");
  EXPECT_EQ(voters(), (States{kSeen, kUnseen, kUnseen, kUnseen}));
  EXPECT_FALSE(takes_clients(cluster_, 1, etcd_->members()));
}

TEST_F(MemberRoles, ALearnerDoesNotStandInForTheVoterOnItsNode) {
  list(0, R"({"ID": "1", "name": "n1"}, {"ID": "2", "name": "n1", "isLearner": true})");
  EXPECT_EQ(voters(), States{kUnseen});
  etcd_->interpret(answer(0, "etcd/status", R"({"header": {"member_id": "1"}})"));
  EXPECT_EQ(voters(), States{kSeen});
}

TEST_F(MemberRoles, AMemberThatMovesStaysOneVoter) {
  list(1, R"({"ID": "1", "name": "n1"})");
  list(0, R"({"ID": "1", "name": "n3"})");
  EXPECT_THAT(nodes_of_voters(voters_among(cluster_, cluster_.systems[0], etcd_->members())), testing::ElementsAre(2U));
}

// Returns how many voters a system needs whose queries gave these answers.
std::size_t needed_after(const char* kind, const char* endpoint, const std::map<std::string, std::string>& bodies,
                         int status = 0) {
  Cluster cluster = coordinator_cluster(kind, endpoint);
  cluster.systems[0].traits.voters = Voters::kAll;
  const std::unique_ptr<Adapter> adapter = adapter_of(cluster);
  for (const auto& [query, body] : bodies)
    adapter->interpret(answer(0, fmt::format("{}/{}", kind, query), body, status));
  return voters_needed(voters_among(cluster, cluster.systems[0], adapter->members()));
}

TEST(VotersNeeded, FollowZooKeepersGroupsAndWeights) {
  const auto needed = [](int servers, std::string conf) {
    for (int id = 1; id <= servers; ++id) conf += fmt::format("\nserver.{0}=10.66.{0}.1:2888:3888", id);
    return needed_after("zookeeper", "{ip}:2181", {{"conf", "tickTime=200\n" + conf}});
  };
  EXPECT_EQ(needed(3, ""), 2U);
  EXPECT_EQ(needed(3, "group.1=1:2:3"), 2U);
  EXPECT_EQ(needed(3, "group.1=1:2:3\nweight.1=3"), 3U);
  EXPECT_EQ(needed(4, "group.1=1:2:3\ngroup.2=4"), 4U);
  EXPECT_EQ(needed(4, "group.1=1:2:3\ngroup.2=4\nweight.4=0"), 3U);
  EXPECT_EQ(needed(9, "group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9"), 6U);
}

TEST(VotersNeeded, FollowTheLeastReplicatedStreamOfNats) {
  const auto needed = [](const std::string& streams) {
    const std::string state =
        R"({"meta_cluster": {"cluster_size": 3}, "account_details": [{"stream_detail": [)" + streams + "]}]}";
    return needed_after("nats", "http://{ip}:8222", {{"jetstream", state}}, 200);
  };
  EXPECT_EQ(needed(""), 2U);
  EXPECT_EQ(needed(R"({"cluster": {"replicas": [{}, {}]}}, {"cluster": {}})"), 2U);
  EXPECT_EQ(needed(R"({"cluster": {"replicas": [{}, {}]}}, {"cluster": {"replicas": [{}]}})"), 3U);
}

TEST(VotersNeeded, FollowSentinelsQuorumButAreAMajority) {
  const auto needed = [](int quorum) {
    const std::string master = fmt::format(R"({{"ip": "10.66.1.1", "quorum": "{}"}})", quorum);
    return needed_after("redis-sentinel", "{ip}:26379", {{"master", master}});
  };
  EXPECT_EQ(needed(1), 2U);
  EXPECT_EQ(needed(3), 3U);
}

}  // namespace
}  // namespace zq::test
