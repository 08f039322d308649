#include "results/diagnosis/diagnosis.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "agent/base/list.h"
#include "results/diagnosis/diagnosis_text.h"
#include "results/diagnosis/instance_rules.h"
#include "results/store/recorded_run.h"
#include "results/traffic/failure_scene.h"
#include "results/traffic/risks.h"
#include "results/verdict/workloads/app_verdict.h"
#include "tests/unit/results/diagnosis/diagnosed_shop.h"
#include "tests/unit/results/evaluated.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"
#include "tests/unit/results/verdict/workloads/ready_pods.h"

namespace zq {
namespace {

using test::DiagnosedShop;
using testing::ElementsAre;
using testing::IsEmpty;

TEST_F(DiagnosedShop, AnInstanceThatCannotStartIsExplainedByItsOwnConnections) {
  fails(0, 0);
  ConnectionGroup settings = link("worker", "a1", 9000);
  settings.node = "c1";
  talks(settings, {}, {.connecting = 1, .attempts = 1});
  run_.plan.steps.push_back({.nodes = {"c1"}});
  Check& restarted = run_.verdicts.emplace_back(Check::of(CheckKind::kService, "c1", Question::kRestarted));
  restarted.verdict = VerdictKind::kConfirmed;
  EXPECT_THAT(diagnose_services(test::evaluated(run_)), IsEmpty());
  restarted.verdict = VerdictKind::kRefuted;
  EXPECT_EQ(first().kind, CauseKind::kSingleZone);
  EXPECT_EQ(first().to.port, 9000);
}

TEST_F(DiagnosedShop, HarmlessLinksAreNoCause) {
  logs("out of memory", 35);
  logs("over before the deadline", 0);
  EXPECT_THAT(suspects(), IsEmpty());
  EXPECT_THAT(diagnose_services(test::evaluated(run_)).at(0).logs,
              ElementsAre(testing::Field(&QuotedLog::example, "out of memory"),
                          testing::Field(&QuotedLog::example, "over before the deadline")))
      << "without a cause, an early line may be the only clue";
}

TEST_F(DiagnosedShop, ALostEntryIsSuspectOnlyIfFailedRequestsMayHaveUsedIt) {
  run_.connections.entries.push_back({"shop", "fd66::a1", 8080, "a1"});
  run_.failed_requests.push_back(
      {.service = "shop", .node = "b1", .at_mono_ns = at(40), .cause = FailureCause::kTimeout});
  run_.failed_requests[0].peer = "[fd66::b1]:8080";
  EXPECT_THAT(suspects(), IsEmpty());
  run_.failed_requests[0].peer = "[fd66::a1]:8080";
  EXPECT_EQ(first().peer.node, "a1");
}

TEST_F(DiagnosedShop, AServerInUseSurvivesAlsoIfNoListenerWasSeen) {
  talks(link("shop", "a1", 31211), kBusy, kDead);
  talks(link("shop", "c1", 31211), kBusy, kBusy);
  EXPECT_EQ(first().kind, CauseKind::kDeadConnection);
}

TEST_F(DiagnosedShop, AHostWithoutAnAgentIsBehindTheFaultAlsoBetweenRetransmissions) {
  ConnectionGroup database = link("shop", "200", 5432);
  database.peer_node = "";
  talks(database, kBusy, kDead);
  for (ConnectionGroup& group : run_.connections.groups) group.dropped = 0;
  EXPECT_FALSE(first().crosses_fault);
  std::ranges::find_if(run_.connections.groups, [](const ConnectionGroup& group) {
    return group.address == "fd66::200" && group.at_mono_ns > at(0);
  })->dropped = 3;
  EXPECT_TRUE(first().crosses_fault);
}

TEST_F(DiagnosedShop, OnlyAMeasuredFailureIsExplained) {
  talks(link("shop", "a1", 5432), kBusy, kDead);
  run_.run.verdict = RunVerdict::kInvalid;
  EXPECT_TRUE(diagnose_services(test::evaluated(run_)).empty());
  run_.run.verdict = RunVerdict::kPassed;
  fails(0, 3);
  EXPECT_TRUE(diagnose_services(test::evaluated(run_)).empty());
}

TEST_F(DiagnosedShop, ANodeWithoutSamplesHasNotFallenSilent) {
  talks(link("shop", "a1", 5432), kBusy, {});
  EXPECT_EQ(first().symptom, Symptom::kStopped);
  std::erase_if(run_.connections.samples, [](const ConnectionSample& sample) { return sample.at_mono_ns > at(0); });
  EXPECT_THAT(suspects(), IsEmpty());
}

TEST_F(DiagnosedShop, APoolHangsAlthoughAnotherServerLeads) {
  listens({"a1", "c1"}, "db", 5432);
  talks(link("shop", "a1", 5432), kBusy, kDead);
  elects_c1();
  logs("at Pool.get()", 35, 30);
  logs("), OnError(retry))", 35, 30);
  logs("request timed out", 35);
  EXPECT_THAT(suspects(), ElementsAre("dead-connection shop a1:5432"));
  EXPECT_TRUE(first().crosses_fault);
  EXPECT_EQ(first().connections, 4U);
  EXPECT_EQ(first().new_leader.value().after, std::chrono::seconds(3));
  EXPECT_EQ(first().log.value().count, 200U);
}

TEST_F(DiagnosedShop, WhatFollowsFromAHangingPoolComesAfterIt) {
  talks(link("shop", "a1", 6379), kBusy, kDead);
  talks(link("shop", "a1", 26379), {}, {.connecting = 12, .attempts = 30});
  talks(inbound("shop", 8080), kBusy, kDead);
  EXPECT_THAT(suspects(), ElementsAre("single-zone shop a1:6379", "single-zone shop a1:26379"));
}

TEST_F(DiagnosedShop, ALateRecoveryUsesTheLastSampleOfItsOutage) {
  fails(0, 35);
  talks(link("shop", "a1", 5432), kBusy, kDead);
  std::erase_if(run_.connections.groups, [](const ConnectionGroup& group) { return group.at_mono_ns > at(35); });
  EXPECT_EQ(first().connections, 4U);
}

TEST_F(DiagnosedShop, TheKindDependsOnWhetherTheServerSurvivesElsewhere) {
  listens({"a1"}, "prices", 9000);
  listens({"b1"}, "unrelated", 9000);
  talks(link("", "a1", 9000), {.opened = 20}, {});
  talks(link("shop", "a1", 9000), {}, kRetrying);
  EXPECT_THAT(suspects(), ElementsAre("single-zone shop a1:9000"));
  listens({"c1"}, "prices", 9000);
  EXPECT_THAT(suspects(), ElementsAre("lost-address shop a1:9000"));
}

TEST_F(DiagnosedShop, AProxyThatMovedOnIsNotBlamedForItsBackends) {
  listens({"a1", "b1", "c1"}, "app", 8000);
  talks(link("shop", "a1", 8000), kBusy, {.connecting = 1, .attempts = 1});
  for (const char* node : {"b1", "c1"}) {
    talks(link("shop", node, 8000), kBusy, kBusy);
    ConnectionGroup pool = link("app", "a1", 6379);
    pool.node = node;
    talks(pool, kBusy, kDead);
  }
  EXPECT_THAT(suspects(), ElementsAre("single-zone app a1:6379"));
  EXPECT_EQ(first().parties.size(), 2U);
  EXPECT_EQ(first().connections, 8U);
}

TEST_F(DiagnosedShop, OnlyThreeSuspectsAreNamed) {
  for (std::uint16_t port = 1; port < 5; ++port) talks(link("shop", "a1", port), kBusy, kDead);
  EXPECT_EQ(suspects().size(), kMaxSuspects);
}

TEST_F(DiagnosedShop, AProgramWithoutAPathIsAWeakSuspectOnlyIfThereIsNoOther) {
  talks(link("batch", "a1", 1), {.sent = 9000, .received = 9000}, kDead);
  EXPECT_THAT(suspects(), IsEmpty());
  EXPECT_THAT(first_text().finding, testing::StartsWith("A weak suspect: batch on b1"));
  EXPECT_EQ(first_text().remedy, "");
  talks(link("shop", "a1", 5432), kBusy, kDead);
  EXPECT_THAT(suspects(), ElementsAre("single-zone shop a1:5432"));
}

TEST_F(DiagnosedShop, HealthChecksAreNoReasonToAddSome) {
  listens({"a1", "c1"}, "app", 8000);
  talks(link("shop", "c1", 8000), kBusy, kBusy);
  talks(link("shop", "a1", 8000), kBusy, {.connecting = 1, .attempts = 4});
  EXPECT_THAT(suspects(), IsEmpty());
  talks(link("shop", "a1", 8000), {}, {.attempts = 10});
  EXPECT_THAT(suspects(), ElementsAre("lost-address shop a1:8000"));
}

TEST_F(DiagnosedShop, ThePathBeginsBehindABalancerOrWhereAClientProgramArrives) {
  const auto is_called = [this](const std::string& owner, const std::string& caller) {
    talks({.node = "b1", .owner = owner, .inbound = true, .address = caller, .port = 8080}, kBusy, kBusy);
  };
  talks(link("shop", "a1", 5432), kBusy, kDead);
  talks(link("admin", "a1", 3306), kBusy, kDead);
  run_.connections.entries = {{"shop", "fd66::5", 80}};
  EXPECT_THAT(suspects(), IsEmpty());
  is_called("shop", "fd66::5");
  run_.connections.entries.clear();
  EXPECT_THAT(suspects(), ElementsAre("single-zone shop a1:5432"));
  is_called("admin", "fd66::6");
  run_.connections.entries = {{"shop", "fd66::5", 80}};
  EXPECT_THAT(suspects(), ElementsAre("single-zone shop a1:5432"));
}

TEST_F(DiagnosedShop, ThePathLeadsFromABrokerToItsConsumers) {
  listens({"a1", "c1"}, "broker", 6379);
  talks(link("worker", "a1", 6379), kBusy, {.established = 2});
  EXPECT_THAT(suspects(), IsEmpty());
  talks(link("shop", "a1", 6379), kBusy, {});
  talks(link("shop", "c1", 6379), {}, kBusy);
  EXPECT_THAT(suspects(), ElementsAre("dead-connection worker a1:6379"));
}

TEST_F(DiagnosedShop, AReturnedProgramNeverSubscribesAgain) {
  fails(62, 120);
  run_.connections.entries.push_back({"shop", "fd66::a1", 8080, "a1"});
  listens({"a1"}, "shop", 8080);
  talks({.node = "a1", .owner = "shop", .inbound = true, .address = "fd66::5", .port = 8080}, kBusy, {}, kBusy);
  ConnectionGroup subscription = link("shop", "c1", 6379);
  subscription.node = "a1";
  talks(subscription, {.established = 1, .received = 5}, {}, {});
  logs("redis: connection timeout", 5, 1);
  run_.logs.patterns[0].node = "a1";
  EXPECT_THAT(suspects(), ElementsAre("no-reconnect shop c1:6379"));
  EXPECT_THAT(first_text().log, testing::HasSubstr("20 times while it was lost"));
  talks(subscription, {}, {}, {.established = 1, .received = 5});
  EXPECT_THAT(suspects(), IsEmpty());
}

TEST_F(DiagnosedShop, AnElectionConcernsOnlyTheMembersOfItsSystem) {
  listens({"a1", "c1"}, "db", 5432);
  talks(link("shop", "a1", 5432), kBusy, kDead);
  elects_c1();
  run_.plan.systems = {{.name = "db", .ports = {8008}}};
  EXPECT_FALSE(first().new_leader.has_value());
  listens({"a1", "c1"}, "db", 8008);
  EXPECT_TRUE(first().new_leader.has_value());
}

TEST_F(DiagnosedShop, ALogThatNamesTheDestinationDecidesBetweenEquals) {
  talks(link("shop", "a1", 900), {}, kRetrying);
  talks(link("shop", "a1", 9000), {}, kRetrying);
  logs("cannot reach [fd66::a1]:9000", 35);
  EXPECT_EQ(first().to.port, 9000);
}

TEST_F(DiagnosedShop, UnconnectedDatagramsShowALostNameServer) {
  talks(link("", "a1", 53, SocketKind::kUdp), {}, {.attempts = 20});
  EXPECT_EQ(first().kind, CauseKind::kLostNameServer);
}

TEST_F(DiagnosedShop, OnlyTheLastQueueOfAChainIsAnOverload) {
  listens({"b1"}, "shop", 8080, 100);
  listens({"c1"}, "stock", 9000, 500);
  talks(link("shop", "a1", 9000), {.opened = 20}, {});
  talks(link("shop", "c1", 9000), {}, {.established = 100, .opened = 200});
  EXPECT_THAT(suspects(), ElementsAre("overload shop c1:9000"));
  EXPECT_FALSE(first().crosses_fault);
}

TEST_F(DiagnosedShop, AQueueInFrontOfABlockedWorkerIsNoOverload) {
  listens({"b1"}, "shop", 8080, 100);
  EXPECT_EQ(first().kind, CauseKind::kOverload);
  talks(link("shop", "a1", 53, SocketKind::kUdp), {}, {.established = 1, .attempts = 0.2});
  EXPECT_THAT(suspects(), ElementsAre("lost-name-server shop a1:53"));
}

TEST_F(DiagnosedShop, AServerWaitsForALostReplica) {
  listens({"b1"}, "db", 5432);
  talks(link("shop", "b1", 5432), kBusy, {.established = 20, .awaiting = 20});
  talks(inbound("db", 5432), kBusy, {.established = 1, .stalled = 1});
  EXPECT_THAT(suspects(), ElementsAre("dead-connection db a1:5432"));
  EXPECT_TRUE(first().inbound);
  EXPECT_THAT(first_text().remedy, testing::HasSubstr("any of several replicas"));
}

TEST_F(DiagnosedShop, ADemotionNeedsALogLineAnElectionOrAReturn) {
  fails(62, 120);
  listens({"a1", "c1"}, "db", 5432);
  talks(link("shop", "a1", 5432), kBusy, {}, kBusy);
  EXPECT_THAT(suspects(), IsEmpty());
  const auto is_demotion = ElementsAre("demoted-leader shop a1:5432");
  logs("cannot INSERT in a read-only transaction", 95);
  EXPECT_THAT(suspects(), is_demotion);
  EXPECT_TRUE(first().log.has_value());
  EXPECT_FALSE(first().crosses_fault);
  run_.logs = {};
  elects_c1();
  EXPECT_THAT(suspects(), is_demotion);
  run_.series.clear();
  talks(link("shop", "c1", 5432), {}, kBusy);
  EXPECT_THAT(suspects(), is_demotion);
}

TEST_F(DiagnosedShop, ALinkThatAnswersIsASuspectOnlyIfItIsImpaired) {
  talks(link("shop", "a1", 5432), kBusy, kBusy);
  EXPECT_THAT(suspects(), IsEmpty());
  run_.plan.faults[0].requests = {"delay"};
  EXPECT_EQ(first().symptom, Symptom::kUses);
  EXPECT_EQ(first().kind, CauseKind::kSingleZone);
  listens({"a1", "c1"}, "db", 5432);
  EXPECT_EQ(first().kind, CauseKind::kImpairedServer);
  run_.plan.faults[0] = {
      .kind = "dns", .phase = "fault", .hit = {"a1"}, .until_ns = at(60) - at(0), .degraded = {"a1"}};
  EXPECT_EQ(first().kind, CauseKind::kImpairedServer);
}

// The workload "shop" has a pod on a1 and on b1. All pods run one program on one port, behind a Service each.
class DiagnosedPods : public DiagnosedShop {
 protected:
  static constexpr std::uint32_t kLostPod = 0, kSurvivingPod = 1;

  void SetUp() override {
    DiagnosedShop::SetUp();
    run_.connections.entries = {{"shop", "shop.ip", 80}, {"db", "db.ip", 80}};
    run_.plan.apps = {{.name = "shop", .services = {"shop"}}};
    deploys("shop", {"a1", "b1"});
  }

  void deploys(const std::string& name, std::initializer_list<const char*> nodes) {
    run_.instances.addresses.push_back({name, "prod", name + ".ip"});
    for (const char* node : nodes) {
      const std::string pod = name + "-" + node;
      run_.instances.all.push_back({pod, "prod", "Deployment", name, {name}, node, "pod " + pod, {pod}, {name}, true});
      run_.connections.listeners.push_back({node, at(40), "pod " + pod, "java", SocketKind::kTcp, {pod}, 8080});
    }
  }

  // The client is on b1. Those of a service have no name.
  static ConnectionGroup dials(const std::string& client, const std::string& server, const std::string& node) {
    ConnectionGroup group = link(client.empty() ? "" : "pod " + client + "-b1", node, 8080);
    group.address = server + "-" + node;
    group.dialed_address = server + ".ip";
    group.dialed_port = 80;
    return group;
  }

  void happens(std::uint32_t pod, InstanceTrouble trouble, double from, double until) {
    run_.instances.events.push_back({pod, trouble, at(from), at(until), 2});
  }
};

TEST_F(DiagnosedPods, TheOnlyReadyPodWasLost) {
  EXPECT_THAT(suspects(), IsEmpty());
  run_.instances.all[kSurvivingPod].was_ready = false;
  talks(dials("", "shop", "a1"), kBusy, kDead);
  EXPECT_THAT(suspects(), ElementsAre("lost-pods pod shop-a1 :0"));
  EXPECT_EQ(first().via, "");
}

TEST_F(DiagnosedPods, AFailedWorkloadIsExplainedOnceWithOrWithoutRequests) {
  deploys("cart", {"a1"});
  run_.plan.apps.push_back({.name = "cart"});
  run_.series = {test::pods_ready_on("a1", 1), test::app_series(signals::kAppDesired, {}, 1)};
  Check& verdict = run_.verdicts.emplace_back(Check::of(CheckKind::kWorkload, "cart", Question::kReadyDuringFault));
  verdict.verdict = VerdictKind::kRefuted;
  const Diagnosis cart = diagnose_services(test::evaluated(run_)).at(1);
  EXPECT_FALSE(cart.has_requests);
  EXPECT_EQ(cart.suspects.at(0).instances.at(0).name, "cart-a1");
  run_.plan.apps.back().services = {"shop"};
  EXPECT_EQ(diagnose_services(test::evaluated(run_)).size(), 1U);
}

TEST_F(DiagnosedPods, AServiceMaySelectOnlyThePrimary) {
  run_.instances.all[kSurvivingPod].services.clear();
  EXPECT_EQ(first().kind, CauseKind::kLostPods);
  EXPECT_EQ(first().via, "shop");
}

TEST_F(DiagnosedPods, TheRootIsNamedAlthoughNothingHangs) {
  deploys("api", {"a1", "b1"});
  deploys("db", {"a1"});
  talks(dials("shop", "api", "a1"), kBusy, {});
  talks(dials("shop", "api", "b1"), kBusy, kBusy);
  talks(dials("api", "shop", "b1"), kBusy, kBusy);
  talks(dials("api", "db", "a1"), {.opened = 0.2}, {});
  EXPECT_THAT(suspects(), ElementsAre("single-zone pod api-b1 a1:8080"));
  EXPECT_EQ(first().server.value().name, "db-a1");
  EXPECT_EQ(first().via, "db");
  EXPECT_EQ(first().lost_replicas, 1U);
}

TEST_F(DiagnosedPods, ConnectionsThatHangOnAnEmptyServiceCountForItsLostPod) {
  deploys("db", {"a1"});
  talks({.node = "b1", .owner = "pod shop-b1", .address = "db.ip", .port = 80}, {}, {.connecting = 15, .opened = 5});
  EXPECT_THAT(suspects(), ElementsAre("single-zone pod shop-b1 a1:80"));
  talks(dials("shop", "db", "a1"), kBusy, {});
  EXPECT_THAT(suspects(), ElementsAre("single-zone pod shop-b1 a1:8080"));
  EXPECT_EQ(first().symptom, Symptom::kConnects);
}

TEST_F(DiagnosedPods, TheTroubleOfAnUnrelatedWorkloadIsNoCause) {
  deploys("mail", {"b1"});
  deploys("db", {"a1"});
  talks(dials("shop", "shop", "b1"), kBusy, kBusy);
  talks(dials("", "db", "a1"), kBusy, kRetrying);
  talks(dials("mail", "db", "a1"), kBusy, kRetrying);
  happens(2, InstanceTrouble::kReadiness, 5, 62);
  logs("read-only", 35);
  run_.logs.patterns[0].owner = "pod mail-b1";
  EXPECT_THAT(suspects(), IsEmpty());
  EXPECT_THAT(diagnose_services(test::evaluated(run_)).at(0).logs, IsEmpty());
}

TEST_F(DiagnosedPods, APodDoesNotWaitForOurLostClients) {
  ConnectionGroup lost_client = dials("", "shop", "b1");
  lost_client.node = "a1";
  talks(lost_client, kBusy, kDead);
  talks(inbound("pod shop-b1", 8080), kBusy, kDead);
  EXPECT_THAT(suspects(), IsEmpty());
}

TEST_F(DiagnosedPods, AServiceKeepsALostEndpoint) {
  talks(dials("", "shop", "a1"), kBusy, kRetrying);
  run_.failed_requests.push_back({.service = "shop", .node = "b1", .at_mono_ns = at(40), .peer = "shop.ip:80"});
  EXPECT_EQ(first().kind, CauseKind::kStaleEndpoint);
  EXPECT_THAT(first().alternatives, ElementsAre("b1"));
}

TEST_F(DiagnosedPods, ALostEndpointComesBeforeTheConnectionsThatHangOnIt) {
  LinkLoad both = kDead;
  both.connecting = 1;
  talks(dials("", "shop", "a1"), kBusy, both);
  run_.failed_requests.push_back({.service = "shop", .node = "b1", .at_mono_ns = at(40), .peer = "shop.ip:80"});
  EXPECT_EQ(first().kind, CauseKind::kStaleEndpoint);
}

TEST_F(DiagnosedPods, AllNameServersWereLost) {
  deploys("dns", {"a1"});
  ConnectionGroup queries = dials("shop", "dns", "a1");
  queries.kind = SocketKind::kUdp;
  queries.dialed_port = 53;
  talks(queries, {.opened = 1}, {});
  EXPECT_EQ(first().kind, CauseKind::kLostNameServer);
  EXPECT_EQ(first().lost_replicas, 1U);
}

TEST_F(DiagnosedPods, AProbeCountsOnlyOnASurvivorAndDuringTheFailure) {
  happens(kLostPod, InstanceTrouble::kReadiness, 5, 62);
  happens(kSurvivingPod, InstanceTrouble::kReadiness, 2, 8);
  happens(kSurvivingPod, InstanceTrouble::kLiveness, 10, 50);
  EXPECT_THAT(suspects(), IsEmpty());
  happens(kSurvivingPod, InstanceTrouble::kRestart, 20, 50);
  EXPECT_EQ(first().event.value().trouble, InstanceTrouble::kLiveness);
  EXPECT_EQ(first().restarts, 2U);
}

TEST_F(DiagnosedPods, WhatAProbeNeedsComesFirstAndSharesItsBrief) {
  deploys("db", {"a1"});
  talks(dials("shop", "db", "a1"), kBusy, {});
  happens(kSurvivingPod, InstanceTrouble::kReadiness, 5, 62);
  EXPECT_THAT(suspects(), ElementsAre("single-zone pod shop-b1 a1:8080", "failing-pods pod shop-b1 :0"));
  std::vector<ExplainedFailure> failures = explain_failures(test::evaluated(run_));
  run_.connections.entries[0].address = "db.ip";
  failures.push_back(explain_failures(test::evaluated(run_)).at(0));
  ASSERT_EQ(failure_briefs(failures).size(), 1U);
  EXPECT_THAT(failure_briefs(failures)[0].lines,
              ElementsAre(failures[1].suspects[0].finding, failures[0].suspects[0].finding,
                          failures[0].suspects[1].finding, testing::_));
}

TEST_F(DiagnosedPods, TheSlowStartOfANewPodMattersOnlyIfItIsMissed) {
  deploys("shop", {"c1"});
  run_.instances.all[2].was_ready = false;
  run_.instances.all[2].is_new = true;
  happens(2, InstanceTrouble::kReadiness, 20, 62);
  EXPECT_THAT(suspects(), IsEmpty());
  const AppStage missed{.stage = diagnose_services(test::evaluated(run_)).at(0).stage,
                        .outcome = AppOutcome::kNotReplaced};
  EXPECT_EQ(missing_replacements(FailureScene::of(run_, run_.plan.apps[0], missed), run_).size(), 1U);
  happens(2, InstanceTrouble::kNotPlaced, 10, 10);
  EXPECT_THAT(suspects(), ElementsAre("no-replacement pod shop-c1 :0"));
}

// The scheduler on c1 is polled about the canary "web", which was to be complete 50 s after the fault.
class DiagnosedCanary : public DiagnosedShop {
 protected:
  void SetUp() override {
    DiagnosedShop::SetUp();
    run_.instances.all = {{"web.1", "", "app", "/web", {"web"}, "a1", "web.1", {}, {}, true},
                          {"web.2", "", "app", "/web", {"web"}, "b1", "web.2", {}, {}, true}};
    const Segment polled{test::shop_time(-9), test::shop_time(120), 0.0};
    run_.series = {{signals::kAppWaiting, {{"app", "web"}, {"seen_by", "c1"}}, std::chrono::seconds(2), {polled}}};
    run_.verdicts.clear();
    refutes("copies", "fault");
  }

  void refutes(const std::string& expectation, const std::string& phase) {
    Check& verdict = run_.verdicts.emplace_back();
    verdict.expectation = expectation;
    verdict.verdict = VerdictKind::kRefuted;
    verdict.kind = CheckKind::kEventually;
    verdict.condition = "sum(app.answers{zone!=cut}) >= replicas";
    verdict.during = phase;
    verdict.bound = 50;
  }

  void lacks(InstanceTrouble trouble, double from, double until) {
    run_.instances.events.push_back({0, trouble, at(from), at(until), 1, "", "", "c1", "--setting"});
  }
};

TEST_F(DiagnosedCanary, ExpectationsShareTheReasonAtTheirDeadlines) {
  refutes("complete", "recovery");
  lacks(InstanceTrouble::kNotDue, 0, 40);
  EXPECT_TRUE(diagnose_services(test::evaluated(run_)).empty());
  lacks(InstanceTrouble::kNotCreated, 40, 120);
  const std::vector<ExplainedFailure> failures = explain_failures(test::evaluated(run_));
  ASSERT_EQ(failures.size(), 1U);
  EXPECT_THAT(failures[0].diagnosis.expectations, ElementsAre("copies", "complete"));
  ASSERT_EQ(failures[0].suspects.size(), 1U);
  EXPECT_THAT(failures[0].suspects[0].finding, testing::HasSubstr("not queued"));
  EXPECT_THAT(failures[0].suspects[0].remedy, testing::HasSubstr("--setting"));
  EXPECT_EQ(first().observed, std::chrono::seconds(20));
}

TEST_F(DiagnosedCanary, AShortOrUnobservedStateIsNoCause) {
  lacks(InstanceTrouble::kNotCreated, 49, 52);
  EXPECT_TRUE(diagnose_services(test::evaluated(run_)).empty());
  lacks(InstanceTrouble::kNotCreated, 6, 120);
  run_.series[0].segments[0].last = test::shop_time(30);
  EXPECT_TRUE(diagnose_services(test::evaluated(run_)).empty());
}

TEST_F(DiagnosedCanary, AShortageExplainsNoOtherFailure) {
  lacks(InstanceTrouble::kNotCreated, 6, 120);
  for (const char* condition : {"sum(app.answers) <= replicas", "sum(app.answers{zone=cut}) >= baseline",
                                "sum(app.answers{app=db}) >= db.replicas", "sum(master.leads) == 1"}) {
    run_.verdicts[0].condition = condition;
    EXPECT_TRUE(diagnose_services(test::evaluated(run_)).empty()) << condition;
  }
}

TEST_F(DiagnosedCanary, DeclinedOffersComeBeforeWhatWasNotQueued) {
  lacks(InstanceTrouble::kNotCreated, 6, 120);
  lacks(InstanceTrouble::kNotPlaced, 8, 62);
  EXPECT_EQ(suspects().size(), 2U);
  EXPECT_EQ(first().event.value().trouble, InstanceTrouble::kNotPlaced);
}

TEST_F(DiagnosedCanary, AWorkloadWithSurvivorsMustBridgeTheTimeUntilAReplacementIsDue) {
  run_.plan.apps = {{.name = "web", .services = {"shop"}}};
  fails(0, 60);
  lacks(InstanceTrouble::kNotDue, 0, 60);
  EXPECT_THAT(suspects(), IsEmpty());
  run_.instances.all[1].node = "a1";
  EXPECT_THAT(suspects(), ElementsAre("lost-pods web.1 :0", "no-replacement web.1 :0"));
  EXPECT_THAT(explain_failures(test::evaluated(run_)).at(0).suspects.at(0).finding,
              testing::Not(testing::HasSubstr("pod")));
}

TEST_F(DiagnosedCanary, TheRestartsOfATaskNeedNoEvent) {
  const PlannedApp web{.name = "web"};
  AppStage missed{.stage = {.from = test::shop_time(0), .until = test::shop_time(60), .has_fault = true}};
  missed.stage.lost = {"a1"};
  EXPECT_FALSE(failing_instances(FailureScene::of(run_, web, missed), run_.instances).has_value());
  missed.restarts = 10;
  const Suspect suspect = failing_instances(FailureScene::of(run_, web, missed), run_.instances).value();
  EXPECT_EQ(suspect.restarts, 10U);
  EXPECT_THAT(names_of(suspect.instances), ElementsAre("web.2"));
}

class PassedShop : public DiagnosedShop {
 protected:
  void SetUp() override {
    DiagnosedShop::SetUp();
    fails(0, 3);
    run_.run.verdict = RunVerdict::kPassed;
  }
  [[nodiscard]] std::vector<std::string> risks() const {
    std::vector<std::string> texts;
    for (const Risk& risk : find_risks(test::evaluated(run_))) texts.push_back(risk.text());
    return texts;
  }
};

TEST_F(PassedShop, WarnsOfAWorkerThatStillWaitsUnlessItHasMoved) {
  EXPECT_THAT(risks(), IsEmpty());
  talks(link("worker", "a1", 6379), kBusy, kDead, kDead);
  EXPECT_THAT(risks(), ElementsAre(testing::StartsWith("worker on b1 still waited for a1:6379")));
  run_.run.verdict = RunVerdict::kFailed;
  EXPECT_THAT(risks(), IsEmpty()) << "a failure has its suspects";
  run_.run.verdict = RunVerdict::kPassed;
  talks(link("worker", "c1", 6379), {}, kBusy, kBusy);
  EXPECT_THAT(risks(), IsEmpty());
}

TEST_F(PassedShop, WarnsOfARestartThatNoFaultAskedFor) {
  run_.instances.all = {{.name = "web-1", .node = "b1"}};
  run_.instances.events = {{0, InstanceTrouble::kRestart, at(20), at(20), 1}};
  EXPECT_THAT(risks(), ElementsAre(testing::StartsWith("web-1 ended and was restarted")));
  run_.plan.faults[0].processes = true;
  run_.plan.faults[0].nodes = {"b1"};
  EXPECT_THAT(risks(), IsEmpty());
}

TEST_F(PassedShop, WarnsOfConnectionsThatStillHangAfterAFailover) {
  talks(link("shop", "a1", 5432), kBusy, kBusy, {.established = 4, .stalled = 3, .sent = 20, .received = 20});
  EXPECT_THAT(risks(), IsEmpty());
  run_.failovers = {{"a1"}};
  EXPECT_THAT(risks(), ElementsAre(testing::StartsWith("shop on b1 still hung on old connections to a1:5432")));
}

TEST_F(PassedShop, WarnsOfAProgramThatKeepsTryingItsOnlyServer) {
  listens({"a1", "c1"}, "tokens", 9200);
  talks(link("shop", "a1", 9200), {.established = 1, .sent = 0.2, .received = 0.2}, {.attempts = 0.2});
  EXPECT_THAT(risks(), ElementsAre(testing::StartsWith("shop on b1 still waited for a1:9200")));
}

TEST_F(PassedShop, WarnsOfAServerWithoutASurvivingInstance) {
  listens({"a1", "c1"}, "cache", 6379);
  listens({"a1"}, "admin", 7000);
  listens({"a1"}, "collector", 2003);
  listens({"a1"}, "keys", 9000);
  talks(link("shop", "a1", 9000), {.opened = 1}, {}, {.opened = 1});
  EXPECT_THAT(risks(),
              ElementsAre(testing::StartsWith("all instances of keys (a1:9000) were lost, and survivors use it"),
                          "all instances of admin (a1:7000) were lost"));
}

TEST_F(PassedShop, WarnsOfABusyConnectionThatNeverCameBack) {
  talks(link("relay", "a1", 5672), kBusy, {}, kBusy);
  talks(link("worker", "a1", 5672), kBusy, {}, {});
  talks(link("worker", "c1", 5432), kBusy, {.established = 1}, {.established = 1});
  EXPECT_THAT(risks(), ElementsAre(testing::StartsWith("worker on b1 was busy with a1:5672")));
}

TEST_F(PassedShop, WarnsOfAServerThatNeverRejoinedItsPeers) {
  listens({"a1", "c1"}, "sql", 3306);
  listens({"b1"}, "balancer", 3306);
  talks(link("balancer", "a1", 3306), kBusy, {}, {});
  EXPECT_THAT(risks(), IsEmpty());
  listens({"a1", "b1", "c1"}, "sql", 4567);
  talks(link("sql", "a1", 4567), kBusy, {}, {});
  talks(link("sql", "c1", 4567), kBusy, kBusy, kBusy);
  listens({"b1"}, "router", 4567);
  talks(link("router", "a1", 4567), kBusy, {}, kBusy);
  EXPECT_THAT(risks(), ElementsAre(testing::StartsWith("a1:4567 exchanged no data with its peers")));
  ConnectionGroup reversed = link("sql", "c1", 4567);
  reversed.node = "a1";
  talks(reversed, {}, {}, kBusy);
  EXPECT_THAT(risks(), IsEmpty());
  run_.phases.back().until_mono_ns = at(90);
  EXPECT_THAT(find_servers_apart(run_), IsEmpty()) << "it has rejoined after the last phase, while writes settled";
}

}  // namespace
}  // namespace zq
