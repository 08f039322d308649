#include "results/diagnosis/path_rules.h"

#include "tests/unit/results/diagnosis/diagnosed_shop.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// "shop" is a balancer with an app on each node, and checks those once a second.
class BalancedShop : public test::DiagnosedShop {
 protected:
  static constexpr LinkLoad kChecked{.opened = 1}, kCheckedInVain{.connecting = 1, .attempts = 1};

  void SetUp() override {
    DiagnosedShop::SetUp();
    std::erase_if(run_.connections.groups, [](const ConnectionGroup& group) { return group.owner == "shop"; });
    listens({"a1", "b1", "c1"}, "app", 8000);
    talks(link("shop", "a1", 8000), kBusy, kCheckedInVain);
  }

  void survivors_get(const LinkLoad& load) {
    for (const char* const node : {"b1", "c1"}) talks(link("shop", node, 8000), kBusy, load);
  }

  void calls(const std::string& from, const std::string& owner, const std::string& to, std::uint16_t port,
             const LinkLoad& before, const LinkLoad& during) {
    ConnectionGroup group = link(owner, to, port);
    group.node = from;
    talks(group, before, during);
  }

  void apps_exit(std::initializer_list<const char*> exited) {
    for (const char* const node : {"a1", "b1", "c1"}) {
      if (std::ranges::contains(exited, std::string_view(node))) {
        run_.instances.events.push_back({static_cast<std::uint32_t>(run_.instances.all.size()), InstanceTrouble::kCrash,
                                         at(3), at(120), 1, "the exit code 1"});
      }
      run_.instances.all.push_back({std::string("app-") + node, "", "service", "app", {}, node, "app", {}, {}, true});
    }
  }
};

TEST_F(BalancedShop, DoesNotGetTheAdviceToCheckWhatItChecks) {
  survivors_get(kChecked);
  EXPECT_THAT(suspects(), ElementsAre("ejected-servers app :0"));
  EXPECT_THAT(first_text().finding, HasSubstr("stopped sending requests to b1 and c1"));
  EXPECT_EQ(first_text().remedy, "") << "nothing shows why they fail their checks";
}

TEST_F(BalancedShop, QuotesTheLineThatNamesWhatWasLost) {
  survivors_get(kChecked);
  for (const auto& [line, each] : {std::pair("request failed", 9U), {"the home of the queue, a1, is down", 1U}})
    run_.logs.patterns.push_back({"b1", "app", "", "app", line, line, at(30), std::vector(20, each)});
  EXPECT_THAT(first_text().log, HasSubstr("home of the queue"));
}

TEST_F(BalancedShop, HasEjectedNothingWhileItsServersGetTheRequests) {
  survivors_get(kBusy);
  EXPECT_THAT(suspects(), IsEmpty());
}

TEST_F(BalancedShop, BlamesAHealthCheckOnlyForWhatTheRequestsDoNotNeed) {
  survivors_get(kChecked);
  calls("b1", "app", "a1", 6379, {.established = 1, .sent = 1, .received = 1}, kCheckedInVain);
  EXPECT_THAT(suspects(), ElementsAre("ejected-servers app a1:6379"));
  EXPECT_THAT(first_text().remedy, HasSubstr("tests only what the requests need"));
  calls("b1", "app", "a1", 5432, kBusy, kDead);
  EXPECT_EQ(suspects().front(), "single-zone app a1:5432");
}

TEST_F(BalancedShop, ExitsComeFirstAndHideWhatIsBehindThem) {
  survivors_get({});
  calls("b1", "app", "b1", 6432, kBusy, {});
  listens({"b1"}, "pooler", 6432);
  calls("b1", "pooler", "a1", 5432, kBusy, kCheckedInVain);
  apps_exit({"b1", "c1"});
  for (const char* const line :
       {"    at Client.emit (node:events:497)", "Error: Connection terminated", "retry failed"})
    run_.logs.patterns.push_back({"b1", "app", "", "app", line, line, at(2), {1}});
  EXPECT_THAT(suspects(), ElementsAre("failing-pods app :0"));
  EXPECT_EQ(first().log.value().example, "Error: Connection terminated");
}

TEST_F(BalancedShop, OneExitOfSeveralDoesNotHideWhatTheOthersWaitFor) {
  survivors_get(kBusy);
  calls("c1", "app", "a1", 5432, kBusy, kDead);
  apps_exit({"b1"});
  EXPECT_THAT(suspects(), ElementsAre("single-zone app a1:5432", "failing-pods app :0"));
}

TEST_F(BalancedShop, ASlowZoneIsBlamedOnItsCallerAndNotOnWhatItCalls) {
  run_.plan.faults[0].requests = {"loss"};
  run_.plan.faults[0].degraded = std::exchange(run_.plan.faults[0].lost, {});
  survivors_get(kBusy);
  talks(link("shop", "a1", 8000), {}, kBusy);
  listens({"c1"}, "db", 5432);
  calls("a1", "app", "c1", 5432, kBusy, {.established = 4, .sent = 60, .received = 60});
  EXPECT_THAT(suspects(), ElementsAre("impaired-server shop a1:8000", "impaired-server app c1:5432"));
  EXPECT_THAT(explain_failures(test::evaluated(run_)).at(0).suspects.at(1).finding,
              HasSubstr("was in the impaired zone"));
}

TEST_F(BalancedShop, TheStoryIsInOrderAndBeginsBeforeTheDeadline) {
  survivors_get({});
  apps_exit({"b1", "c1"});
  run_.failed_requests.push_back({.service = "shop", .node = "b1", .at_mono_ns = at(4), .status = 503});
  run_.logs.patterns.push_back(
      {"b1", "shop", "", "shop", "warning: app is down", "warning: app is down", at(3.5), {1}});
  using testing::Pair;
  EXPECT_THAT(explain_failures(test::evaluated(run_)).at(0).story,
              ElementsAre(Pair("3.0 s", "app-b1 and app-c1 ended with the exit code 1"),
                          Pair("3.5 s", HasSubstr("app is down")), Pair("4.0 s", HasSubstr("status 503"))));
}

TEST_F(BalancedShop, MembersThatCallALostOneAreNoSuspectsButMayLackAQuorum) {
  survivors_get(kBusy);
  calls("b1", "app", "a1", 8000, kBusy, kRetrying);
  calls("c1", "app", "a1", 8000, kBusy, kRetrying);
  calls("b1", "app", "c1", 8000, kBusy, kBusy);
  logs("write quorum could not be established", 35);
  EXPECT_THAT(suspects(), IsEmpty()) << "two of three are a majority";
  listens({"a2"}, "app", 8000);
  run_.plan.faults[0].lost.insert("a2");
  EXPECT_THAT(suspects(), ElementsAre("lost-quorum app :0"));
  EXPECT_THAT(first_text().finding, HasSubstr("2 of the 4 members of app were lost"));
  run_.logs = {};
  EXPECT_THAT(suspects(), IsEmpty()) << "they may be replicas without any quorum";
}

using RolesInShop = test::DiagnosedShop;

TEST_F(RolesInShop, AServerWithOtherWorkIsNoAlternative) {
  listens({"a1"}, "queue", 6379);
  listens({"c1"}, "cache", 6379);
  for (ListenerRecord& listener : run_.connections.listeners)
    listener.program = listener.port == 6379 ? "redis" : "web";
  talks(link("shop", "a1", 6379), kBusy, kDead);
  talks(link("shop", "c1", 6379), kBusy, kBusy);
  EXPECT_EQ(first().kind, CauseKind::kSingleZone);
  talks(link("shop", "c1", 6379), {}, kBusy);
  EXPECT_EQ(first().kind, CauseKind::kDeadConnection) << "it has taken over some of the work";
}

TEST_F(RolesInShop, AMemberInTheImpairedZoneIsNoClientWithALock) {
  run_.plan.faults[0].requests = {"loss"};
  listens({"a1", "b1"}, "db", 4567);
  listens({"b1"}, "db", 3306);
  talks(inbound("db", 4567), kBusy, kBusy);
  ConnectionGroup of_member = link("db", "b1", 4567);
  of_member.node = "a1";
  talks(of_member, kBusy, kBusy);
  talks(link("shop", "b1", 3306), kBusy, kBusy);
  EXPECT_THAT(suspects(), IsEmpty()) << "it may replicate in the background";
  talks(link("shop", "b1", 3306), {}, {.established = 16});
  EXPECT_THAT(suspects(), ElementsAre("impaired-server db a1:4567"));
  EXPECT_THAT(first_text().remedy, HasSubstr("evicting"));
}

TEST_F(RolesInShop, AQueueWithoutMoreLoadGetsNoRemedy) {
  listens({"c1"}, "stock", 9000, 500);
  talks(link("shop", "c1", 9000), kBusy, {.established = 100, .awaiting = 100, .sent = 20});
  EXPECT_EQ(first().kind, CauseKind::kOverload);
  EXPECT_EQ(first_text().remedy, "");
  talks(link("shop", "c1", 9000), {}, {.sent = 40});
  EXPECT_THAT(first_text().remedy, HasSubstr("capacity"));
}

TEST_F(RolesInShop, AQueueWithoutMoreLoadIsASymptomOfALostClientsLock) {
  listens({"c1"}, "db", 5432, 500);
  talks(link("shop", "c1", 5432), kBusy, {.established = 100, .awaiting = 100});
  ConnectionGroup of_lost_client = inbound("db", 5432);
  of_lost_client.node = "c1";
  talks(of_lost_client, {.established = 3, .sent = 10, .received = 10}, {.established = 3});
  EXPECT_THAT(suspects(), ElementsAre("dead-connection db a1:5432"));
  EXPECT_THAT(first_text().remedy, HasSubstr("lock"));
}

TEST_F(RolesInShop, ABalancerWithoutClientsOnlyChecksHealth) {
  listens({"c1"}, "balancer", 6379);
  talks(link("shop", "c1", 6379), kBusy, {});
  ConnectionGroup to_primary = link("balancer", "a1", 6380), to_replica = link("balancer", "b1", 6380);
  to_primary.node = to_replica.node = "c1";
  talks(to_primary, kBusy, {.connecting = 1, .attempts = 1});
  talks(to_replica, {.opened = 0.2}, {.opened = 0.2});
  EXPECT_THAT(suspects(), ElementsAre("no-reconnect shop c1:6379"));
  EXPECT_EQ(first_text().remedy, "") << "nothing shows why it has left";
}

TEST_F(RolesInShop, AttemptsThatEndEarlyDoNotExplainALongFailure) {
  listens({"a1", "c1"}, "stock", 9000);
  talks(link("shop", "a1", 9000), kBusy, kRetrying);
  EXPECT_THAT(first_text().remedy, HasSubstr("connect timeout"));
  for (ConnectionGroup& group : run_.connections.groups) {
    if (group.port != 9000 || group.at_mono_ns <= at(0)) continue;
    if (group.at_mono_ns == at(40))
      group.at_mono_ns = at(35);
    else
      group.attempts = group.dropped = group.connecting = 0;
  }
  for (ConnectionSample& sample : run_.connections.samples) {
    if (sample.at_mono_ns == at(40)) sample.at_mono_ns = at(35);
  }
  EXPECT_EQ(first_text().remedy, "");
}

}  // namespace
}  // namespace zq
