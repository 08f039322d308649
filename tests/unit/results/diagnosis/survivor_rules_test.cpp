#include "results/diagnosis/survivor_rules.h"

#include "tests/unit/results/diagnosis/diagnosed_shop.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// "shop" uses "db" on c1, which survives and answers. Nothing that requests need hangs.
class ShopWithSurvivingStore : public test::DiagnosedShop {
 protected:
  static constexpr LinkLoad kPolls{.established = 1, .sent = 1, .received = 1};

  void SetUp() override {
    DiagnosedShop::SetUp();
    std::erase_if(run_.connections.groups, [](const ConnectionGroup& group) { return group.owner == "shop"; });
    listens({"c1"}, "db", 5432);
    talks(link("shop", "c1", 5432), kBusy, kBusy);
  }

  // The server keeps the connections of a lost client.
  void calls_db(const std::string& node, const std::string& owner, const LinkLoad& before, const LinkLoad& during) {
    ConnectionGroup client = link(owner, "c1", 5432), server = link("db", node, 5432);
    client.node = node;
    server.node = "c1";
    server.inbound = true;
    talks(client, before, during);
    talks(server, before, node == "a1" ? LinkLoad{.established = before.established} : during);
  }

  void writes(const std::string& node, const std::string& owner, const std::string& line, std::uint32_t each_second) {
    run_.logs.patterns.push_back({node, owner, "", owner, line, line, at(30), std::vector(30, each_second)});
  }
};

TEST_F(ShopWithSurvivingStore, AStandbyThatDoesNotTakeOverIsNamedWithTheLostWorker) {
  calls_db("a1", "worker-1", kBusy, {});
  calls_db("b1", "worker-2", kPolls, kPolls);
  writes("b1", "worker-2", "another worker has the lock", 1);
  EXPECT_THAT(suspects(), ElementsAre("no-takeover worker-2 c1:5432"));
  EXPECT_THAT(first_text().finding, HasSubstr("db on c1 still had 4 connections of the lost worker-1 on a1"));
  EXPECT_THAT(first_text().log, HasSubstr("has the lock"));
  talks({.node = "b1", .owner = "worker-2", .address = "fd66::c1", .port = 5432, .peer_node = "c1"}, {}, kBusy);
  EXPECT_THAT(suspects(), testing::Not(testing::Contains(HasSubstr("no-takeover")))) << "it has taken over";
}

TEST_F(ShopWithSurvivingStore, TheOnlyWorkerWasLostUnlessAProgramLogsWhyItFails) {
  calls_db("a1", "worker", kBusy, {});
  EXPECT_THAT(suspects(), ElementsAre("single-zone worker c1:5432"));
  EXPECT_THAT(first_text().finding, HasSubstr("no other instance"));
  writes("b1", "shop", "error: no such session", 20);
  EXPECT_THAT(suspects(), ElementsAre("own-errors shop :0", "single-zone worker c1:5432"));
}

TEST_F(ShopWithSurvivingStore, PollingSuggestsALockOnlyIfNothingElseExplainsTheCalls) {
  calls_db("a1", "shop", kBusy, {});
  EXPECT_THAT(suspects(), testing::Not(testing::Contains(HasSubstr("no-takeover"))));
  talks(link("shop", "c1", 5432), {}, {.sent = 200, .received = 200});
  EXPECT_THAT(suspects(), ElementsAre("no-takeover shop c1:5432"));
  EXPECT_THAT(first_text().remedy, HasSubstr("expires"));
  listens({"a1"}, "memcached", 11211);
  talks(link("shop", "a1", 11211), kPolls, {});
  EXPECT_THAT(suspects(), testing::Not(testing::Contains(HasSubstr("no-takeover")))) << "it has lost its cache";
}

TEST_F(ShopWithSurvivingStore, ErrorsBeginAtTheInnermostProgramThatLogsThemForTheRequests) {
  listens({"a1"}, "db", 5432);
  calls_db("a1", "db", kPolls, {});
  writes("c1", "db", "error: cannot reach a1", 50);
  EXPECT_THAT(suspects(), IsEmpty()) << "any neighbour of a lost server logs that";
  writes("b1", "shop", "error: not enough replicas", 20);
  EXPECT_THAT(suspects(), ElementsAre("own-errors shop :0"));
  EXPECT_THAT(first_text().finding, HasSubstr("Its server db on c1 had lost its peer db on a1"));
  EXPECT_EQ(first_text().remedy, "");
  writes("c1", "db", "error: a write needs two copies", 20);
  EXPECT_THAT(suspects(), ElementsAre("own-errors db :0"));
  EXPECT_THAT(first_text().log, HasSubstr("needs two copies"));
}

TEST_F(ShopWithSurvivingStore, WithoutLogsOnlyAResponseShowsThatAProgramAnswersWithErrors) {
  run_.failed_requests.push_back(
      {.service = "shop", .node = "b1", .at_mono_ns = at(40), .cause = FailureCause::kTimeout});
  EXPECT_THAT(suspects(), IsEmpty());
  run_.failed_requests.push_back({.service = "shop", .node = "b1", .at_mono_ns = at(41), .status = 401});
  EXPECT_THAT(first_text().finding, HasSubstr("shop on b1 answered with errors"));
}

TEST_F(ShopWithSurvivingStore, RejectedLoginsPointToTheSessionsOfALostInstance) {
  listens({"b1"}, "proxy", 80);
  listens({"a1", "c1"}, "app", 8000);
  run_.connections.entries = {{"shop", "fd66::b1", 80, "b1"}};
  talks(link("proxy", "a1", 8000), kBusy, {});
  talks(link("proxy", "c1", 8000), kBusy, {.established = 4, .sent = 40, .received = 40});
  run_.failed_requests.push_back({.service = "shop", .node = "b1", .at_mono_ns = at(41), .status = 500});
  EXPECT_EQ(first().kind, CauseKind::kOwnErrors);
  run_.failed_requests[0].status = 401;
  EXPECT_EQ(first().kind, CauseKind::kLostSessions);
  EXPECT_THAT(first_text().remedy, HasSubstr("shared store"));
}

TEST_F(ShopWithSurvivingStore, AConsumerThatIsIdleOnItsNewConnectionHasNotSubscribedAgain) {
  fails(60, 120);
  listens({"a1"}, "broker", 1883);
  talks(link("shop", "a1", 1883), kBusy, {.connecting = 1}, kBusy);
  talks(link("worker", "a1", 1883), kBusy, {.connecting = 1}, {.established = 1});
  const Suspect idle = diagnose_services(test::evaluated(run_)).back().suspects.at(0);
  EXPECT_EQ(idle.kind, CauseKind::kNotResumed);
  EXPECT_EQ(idle.parties.front().owner, "worker");
  EXPECT_FALSE(idle.lacks_evidence);
}

TEST_F(ShopWithSurvivingStore, AWaitForALostServerNeedsNoFurtherExplanation) {
  writes("b1", "shop", "error: timeout", 20);
  talks(link("shop", "a1", 6379), kBusy, kDead);
  EXPECT_THAT(suspects(), ElementsAre("single-zone shop a1:6379"));
}

TEST_F(ShopWithSurvivingStore, NoTimeoutIsAdvisedWhileTheReplicaStillFollowsTheLostPrimary) {
  listens({"a1", "c1"}, "cache", 6379);
  talks(link("shop", "a1", 6379), kBusy, kDead);
  ConnectionGroup replication = link("cache", "a1", 6379);
  replication.node = "c1";
  talks(replication, kPolls, {});
  EXPECT_EQ(first().kind, CauseKind::kDeadConnection) << "it was promoted";
  talks(replication, {}, {.connecting = 1, .attempts = 1});
  EXPECT_EQ(first().kind, CauseKind::kNotPromoted);
  replication.inbound = true;
  talks(replication, kPolls, {});
  EXPECT_EQ(first().kind, CauseKind::kDeadConnection) << "members that call each other have no fixed primary";
}

}  // namespace
}  // namespace zq
