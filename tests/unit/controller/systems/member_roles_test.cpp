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

TEST_F(MemberRoles, AVoterThatNoProbeQueriesIsUnobserved) {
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

}  // namespace
}  // namespace zq::test
