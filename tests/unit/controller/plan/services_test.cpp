#include "controller/plan/services.h"

#include <gmock/gmock.h>

#include <cmath>

#include "controller/plan/apps.h"
#include "controller/plan/fault_outlook.h"
#include "controller/plan/plan_json.h"
#include "results/records/recorded_plan.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test::planned_services {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class PlannedServices : public testing::Test {
 protected:
  PlannedServices() {
    shop_.name = "shop";
    shop_.http = "http://10.66.1.1/";
  }

  [[nodiscard]] PlannedService planned() const { return plan_services(cluster_, {}).at(0); }
  [[nodiscard]] std::set<std::string> lost_by(const Fault& injected) const {
    return plan_of(cluster_, experiment({phase("fault", "9s", {injected})})).value().faults.at(0).lost;
  }

  Cluster cluster_ = three_zones();
  ServiceSpec& shop_ = cluster_.services.emplace_back();
};

TEST_F(PlannedServices, ShareTheirRateEquallyAmongZonesOfAnySize) {
  for (int i = 3; i < 100; ++i) add_node(cluster_, fmt::format("a{}", i), "a", {}, {});
  cluster_.nodes[2].agent = kNoAgent;
  shop_.from_controller = true;
  EXPECT_EQ(planned().clients.size(), 1U);
  shop_.from = nodes_with_agents(cluster_);
  const PlannedService service = planned();
  EXPECT_EQ(service.clients.size(), 3 + 1 + 2 + 1U);
  std::map<std::string, double> rates;
  for (const PlannedClient& client : service.clients) {
    rates[client.zone] += client.rate();
    EXPECT_EQ(client.fresh_rate, client.kept_rate);
  }
  for (const char* const zone : {"a", "b", "c", ""}) EXPECT_DOUBLE_EQ(rates[zone], 7.5);
  shop_.http = "http://{ip}/";
  EXPECT_EQ(planned().clients.size(), 10 + 1 + 2 + 1U);
}

TEST_F(PlannedServices, StayWithinTheLimitsOfAClient) {
  shop_.rate = 2000;
  shop_.from = {5};
  const PlannedClient client = planned().clients.at(0);
  EXPECT_DOUBLE_EQ(client.fresh_rate, kMostFreshRate);
  EXPECT_DOUBLE_EQ(client.rate(), 2000);
  EXPECT_EQ(client.sessions, kMostSessions);
}

TEST_F(PlannedServices, KeepEnoughConnectionsToReachEachZoneAtTheDefaultRates) {
  for (const char* const method : {"GET", "POST"}) {
    shop_.method = method;
    for (const PlannedClient& client : planned().clients) EXPECT_EQ(client.sessions, 6U);
  }
}

TEST_F(PlannedServices, HaveEnoughSessionsOutsideEachZoneToFindOneBackendOfFive) {
  for (const NodeSet& from : {NodeSet{0, 5}, NodeSet{0, 2, 5}, NodeSet{0, 1, 2, 5}, NodeSet()}) {
    shop_.from = from;
    const std::vector<PlannedClient> clients = planned().clients;
    for (const PlannedClient& lost : clients) {
      unsigned sessions = 0;
      for (const PlannedClient& client : clients) sessions += client.zone == lost.zone ? 0 : client.sessions;
      EXPECT_LT(std::pow(0.8, sessions), 0.01) << from.size() << " without " << lost.zone;
    }
  }
}

TEST_F(PlannedServices, ThatMayWriteSendRarelyUnlessTheUserSetsARate) {
  shop_.method = "POST";
  EXPECT_DOUBLE_EQ(planned().rate(), 6 * 2);
  shop_.http.clear();
  shop_.method.clear();
  shop_.command = {"/bin/true"};
  EXPECT_DOUBLE_EQ(planned().rate(), 2);
  EXPECT_EQ(planned().clients.at(0).node, "");
  shop_.rate = 50;
  shop_.from = {5};
  EXPECT_DOUBLE_EQ(planned().clients.at(0).fresh_rate, 50);
  EXPECT_EQ(planned().clients.at(0).node, "c2");
}

constexpr WorkloadTraits kRoutesRequests{.routes_requests = true};

TEST_F(PlannedServices, GetTheTimeForANodeToRejoinOnlyByDefault) {
  const auto after_heal = [this] {
    const std::map<std::string, double> variables{{"unreachable_max", 20}, {"reregister_max", 90}};
    return to_seconds(plan_services(cluster_, variables).at(0).objective.time_to_recover(/*has_fault=*/false));
  };
  add_system(cluster_, "platform", "all");
  EXPECT_EQ(after_heal(), 30);
  cluster_.systems[0].traits.workloads = &kRoutesRequests;
  EXPECT_EQ(after_heal(), 90);
  shop_.recover_within = std::chrono::seconds(7);
  EXPECT_EQ(after_heal(), 7);
  shop_.rejoin_within = std::chrono::seconds(60);
  EXPECT_EQ(after_heal(), 60) << "that of the first variant";
}

TEST_F(PlannedServices, GetTheDetectionTimeOfKubernetesOnlyByDefault) {
  const auto longest = [this] {
    std::map<std::string, double> variables{{"unreachable_max", 50}};
    add_recovery_bound(cluster_, variables);
    EXPECT_EQ(to_seconds(plan_services(cluster_, variables).at(0).objective.recover_within), variables["recover_max"]);
    return variables["recover_max"];
  };
  add_system(cluster_, "platform", "all");
  EXPECT_EQ(longest(), 30);
  cluster_.systems[0].traits.workloads = &kRoutesRequests;
  EXPECT_EQ(longest(), 80);
  shop_.recover_within = 4_sec;
  EXPECT_EQ(longest(), 4);
}

TEST_F(PlannedServices, LoseTheClientsOfTheIsolatedSide) {
  const auto between = [this](const char* a, const char* b) { return lost_by(fault(FaultKind::kPartition, a, b)); };
  EXPECT_THAT(between("zone:a", "!zone:a"), ElementsAre("a1", "a2"));
  EXPECT_THAT(between("!zone:a", "zone:a"), ElementsAre("a1", "a2"));
  EXPECT_THAT(between("zone:a | outside", "!zone:a"), ElementsAre("b1", "b2", "c1", "c2"));
  EXPECT_THAT(between("!zone:c", "zone:c | outside"), ElementsAre("a1", "a2", "b1", "b2"));
  EXPECT_THAT(between("node:b2", "!node:b2"), ElementsAre("b2"));
  EXPECT_THAT(lost_by(fault(FaultKind::kZoneDown, "zone:c")), ElementsAre("c1", "c2"));
}

TEST_F(PlannedServices, LoseTheNodesWithoutAClientToo) {
  shop_.from = {5};
  EXPECT_THAT(lost_by(fault(FaultKind::kPartition, "zone:a", "!zone:a")), ElementsAre("a1", "a2"));
}

TEST_F(PlannedServices, LoseNoClientWhereNoZoneIsLost) {
  Fault partial = fault(FaultKind::kPartition, "zone:a", "zone:b");
  EXPECT_THAT(lost_by(partial), IsEmpty());
  partial.more = {selector("zone:c")};
  EXPECT_THAT(lost_by(partial), IsEmpty());
  Fault scoped = fault(FaultKind::kPartition, "zone:a", "!zone:a");
  scoped.scope.protocol = 17;
  EXPECT_THAT(lost_by(scoped), IsEmpty());
  Fault slow = fault(FaultKind::kImpair, "zone:a", "!zone:a");
  slow.impairments.emplace_back().delay = 1_sec;
  EXPECT_THAT(lost_by(slow), IsEmpty());
}

TEST_F(PlannedServices, DoNotCountTheClientsOfAZoneThatAnImpairmentNames) {
  const auto degraded = [this](const char* a, const char* b) {
    Fault slow = fault(FaultKind::kImpair, a, b);
    slow.impairments.emplace_back().delay = 1_sec;
    const Plan plan = plan_of(cluster_, experiment({phase("fault", "9s", {slow})})).value();
    return RecordedPlan::parse(plan_to_json(plan, cluster_, {})).faults.at(0).degraded;
  };
  EXPECT_THAT(degraded("zone:a", "!zone:a"), ElementsAre("a1", "a2"));
  EXPECT_THAT(degraded("!zone:a", "zone:a"), ElementsAre("a1", "a2"));
  EXPECT_THAT(degraded("zone:a", "zone:b"), IsEmpty());
}

TEST_F(PlannedServices, TakeTheOptionsOfTheCommandBeforeTheirKeys) {
  shop_.every = shop_.recover_within = 1_sec;
  cluster_.service_options = {.rate = 60, .recover_within = 7_sec};
  EXPECT_DOUBLE_EQ(planned().rate(), 60);
  EXPECT_EQ(planned().objective.recover_within, 7_sec);
}

TEST(FaultOutlookOfAPlan, KnowsTheAddressesOfTheLostSideWhileTheFaultLasts) {
  const Cluster cluster = three_zones();
  const Experiment split = experiment({phase("fault", "9s", {fault(FaultKind::kPartition, "zone:a", "!zone:a")})});
  for (const NodeId node : {0U, 2U}) {
    const Plan plan = make_plan({.cluster = cluster, .experiment = split, .variables = {}, .controller = node}).value();
    const FaultOutlook faults(cluster, plan, MonoTime{10_sec});
    for (const IpAddress& host : {cluster.nodes[node].addresses[0].address(), IpAddress::parse("::1").value()}) {
      EXPECT_FALSE(faults.is_lost(host, MonoTime{9_sec}));
      EXPECT_EQ(faults.is_lost(host, MonoTime{15_sec}), cluster.nodes[node].zone == "a");
      EXPECT_FALSE(faults.is_lost(host, MonoTime{19_sec}));
    }
  }
}

TEST_F(PlannedServices, OnlyConnectUnlessTheyUseAStore) {
  EXPECT_FALSE(planned().only_connects);
  shop_.http.clear();
  shop_.tcp = "10.66.1.1:6379";
  EXPECT_TRUE(planned().only_connects);
  shop_.store = "redis://10.66.1.1";
  EXPECT_FALSE(planned().only_connects);
}

TEST_F(PlannedServices, AreReadBackFromTheStoredPlan) {
  Experiment isolation = experiment({phase("fault", "9s", {fault(FaultKind::kPartition, "zone:a", "!zone:a")})});
  isolation.expects_outage = true;
  shop_.from_controller = true;
  const Plan plan =
      make_plan({.cluster = cluster_, .experiment = isolation, .variables = {}, .controller = 0U}).value();
  const RecordedPlan stored = RecordedPlan::parse(plan_to_json(plan, cluster_, {}));
  EXPECT_THAT(stored.unreadable, IsEmpty());
  EXPECT_TRUE(stored.expects_outage);
  EXPECT_THAT(stored.faults.at(0).lost, ElementsAre("", "a1", "a2"));
  const PlannedService& service = stored.services.at(0);
  EXPECT_DOUBLE_EQ(service.rate(), 30);
  EXPECT_EQ(service.objective.recover_within, 30_sec);
  EXPECT_EQ(service.clients.at(0).sessions, 24U);
  EXPECT_EQ(service.objective.success, 0.99);
  EXPECT_EQ(service.objective.timeout, 1_sec);
}

TEST_F(PlannedServices, WorkloadsAreStoredWithTheDeadlinesOfTheirKind) {
  Experiment waiting = experiment({});
  waiting.expects_replacements = true;
  Plan plan = plan_of(cluster_, waiting).value();
  cluster_.apps.assign(3, AppSpec());  // the last is a canary
  cluster_.apps[0].name = "front";
  cluster_.apps[0].owner = {"Deployment", "front"};
  cluster_.apps[1].owner = {"StatefulSet", "db"};
  cluster_.apps[1].no_requests = NoRequests::kExecProbe;
  shop_.apps = {"front"};
  shop_.recover_within = std::chrono::seconds(7);
  plan.apps = plan_apps(cluster_, waiting, {{"unreachable_max", 50}, {"reschedule_max", 300}, {"reregister_max", 90}});
  const std::vector<PlannedApp> apps = RecordedPlan::parse(plan_to_json(plan, cluster_, {})).apps;
  ASSERT_EQ(apps.size(), 2U);
  EXPECT_THAT(apps[0].services, ElementsAre("shop"));
  EXPECT_EQ(to_seconds(apps[0].return_within), 97);
  EXPECT_EQ(to_seconds(apps[0].replace_within.value()), 350);
  EXPECT_FALSE(apps[1].replace_within);
  EXPECT_EQ(apps[1].no_requests, NoRequests::kExecProbe);
}

}  // namespace
}  // namespace zq::test::planned_services
