#include "controller/plan/safety/evictions.h"

#include <gmock/gmock.h>

#include "experiments/format/refusal.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::Pair;

// A testbed with a master and a worker in each zone, Kubernetes' default timeouts, and a pod on each worker.
class PodsOnLostNodes : public testing::Test {
 protected:
  PodsOnLostNodes() {
    test::add_system(cluster_, "kubernetes", "role:master");
    cluster_.systems[0].traits.pods = true;
    AppSpec& app = cluster_.apps.emplace_back();
    app.name_space = "shop";
    app.selector = "app=web";
    placement_.hosts = {{"a2", "a", 1U, true, {{"shop", "job", 300}, {"billing", "api", 300}, {"logs", "daemon"}}},
                        {"b2", "b", 3U, true, {{"shop", "web", 300, true}}},
                        {"c2", "c", 5U, true, {{"mail", "hasty", 0}}}};
  }
  Result<Plan> lose(const std::string& nodes, const char* lasts, const char* shorten_to = nullptr) const {
    Phase cut = test::phase("cut", lasts, {test::fault(FaultKind::kPartition, nodes, "!" + nodes)});
    if (shorten_to != nullptr) cut.shorten_to = test::seconds(shorten_to);
    const LiveCluster live{};
    return make_plan({.cluster = cluster_,
                      .experiment = test::experiment({cut}),
                      .variables = {{"unreachable_min", 39.6}, {"unreachable_max", 60}, {"safe_cut_max", 25}},
                      .live = &live,
                      .pods = {.placement = placement_}});
  }
  double safe_seconds(const std::string& nodes) const {
    return to_seconds(lose(nodes, "5s").value().blast.eviction.value().safe_for);
  }

  Cluster cluster_ = test::three_zones();
  PodPlacement placement_;
};

class InstancesOnLostNodes : public PodsOnLostNodes {
 protected:
  InstancesOnLostNodes() {
    cluster_.systems[0].traits = {.scheduler = true, .voters = Voters::kMasters, .groups = true};
    placement_.hosts[0].pods = {{"/shop", "web", 300, true}, {"/shop", "web", 300, true}, {"", "db"}};
  }
};

TEST_F(InstancesOnLostNodes, AreReplacedByTheirStrategyAndOnlyInTheLostZone) {
  EXPECT_EQ(safe_seconds("zone:a"), 169);
  EXPECT_EQ(safe_seconds("zone:c"), 25);
  const BlastRadius blast = lose("zone:a", "170s").value().blast;
  EXPECT_THAT(blast.eviction->pods, ElementsAre(Pair(300, "/shop/web")));
  EXPECT_THAT(blast.other_namespaces, ElementsAre(Pair("/", 1U)));
  cluster_.limits.evictions = false;
  EXPECT_FALSE(lose("zone:a", "170s"));
  EXPECT_EQ(to_seconds(lose("zone:a", "170s", "45s").value().fault_end()), 169);
  placement_.incomplete = "no list";
  EXPECT_FALSE(lose("zone:a", "5s"));
}

TEST_F(InstancesOnLostNodes, AreNamedInARefusalOnlyIfTheShortestFaultReplacesThem) {
  placement_.hosts[0].pods.push_back({"/shop", "hasty", 0});
  const Result<Plan> refused = lose("zone:a", "200s", "45s");
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message, testing::ContainsRegex("loss of 45s.*/shop/hasty.* 25s"));
  EXPECT_THAT(refused.error().message, testing::Not(testing::HasSubstr("/shop/web")));
}

TEST_F(InstancesOnLostNodes, AreKilledByHealthChecksUntilTheAgentIsUnreachable) {
  placement_.hosts[0].pods[2].killed_after = 30;
  EXPECT_EQ(safe_seconds("node:a2"), 30);
  EXPECT_THAT(lose("node:a2", "31s")->blast.eviction->killed, ElementsAre("/db"));
  placement_.hosts[0].pods[2].killed_after = 90;
  EXPECT_EQ(safe_seconds("node:a2"), 169);
  EXPECT_EQ(safe_seconds("zone:a"), 90) << "a new leader marks agents much later";
}

TEST_F(PodsOnLostNodes, LeaveTheKubeletTimeToReturn) {
  EXPECT_EQ(safe_seconds("node:a2"), 264);
  EXPECT_TRUE(lose("node:a2", "264s")->blast.evicting.empty());
  EXPECT_THAT(lose("node:a2", "265s")->blast.evicting, ElementsAre("kubernetes"));
  placement_.hosts[0].pods[1].toleration = 60;
  EXPECT_EQ(safe_seconds("node:a2"), 42);
  EXPECT_THAT(lose("node:a2", "43s")->blast.eviction->pods, ElementsAre(Pair(60, "billing/api")));
  EXPECT_EQ(safe_seconds("node:c2"), 25) << "a loss that is never noticed evicts nothing";
  placement_.hosts[2].pods[0].toleration.reset();
  EXPECT_FALSE(lose("node:c2", "1h")->blast.eviction);
}

TEST_F(PodsOnLostNodes, AreAllPodsIfAMasterIsLost) { EXPECT_EQ(safe_seconds("zone:a"), 25); }

TEST_F(PodsOnLostNodes, GetNoTimeFromWhatIsUnknown) {
  placement_.detection_is_assumed = true;
  EXPECT_EQ(safe_seconds("node:a2"), 225);
  placement_.incomplete = "status 403";
  EXPECT_EQ(safe_seconds("node:a2"), 0);
}

TEST_F(PodsOnLostNodes, AreCountedInOtherNamespaces) {
  EXPECT_THAT(lose("node:a2", "5s")->blast.other_namespaces, ElementsAre(Pair("billing", 1U), Pair("logs", 1U)));
}

TEST_F(PodsOnLostNodes, ShortenAPhaseOrRefuseItEvenOnATestbed) {
  EXPECT_EQ(to_seconds(lose("node:a2", "200s", "100s")->fault_end()), 200);
  EXPECT_EQ(to_seconds(lose("node:a2", "600s", "100s")->fault_end()), 264);
  const Result<Plan> refused = lose("node:c2", "200s", "100s");
  ASSERT_FALSE(refused);
  EXPECT_THAT(test::refusal_of(refused), test::exceeds("evictions"));
  EXPECT_THAT(refused.error().message, testing::HasSubstr("mail/hasty"));
  cluster_.limits.evictions = true;
  EXPECT_EQ(to_seconds(lose("node:c2", "200s", "100s")->fault_end()), 200);
  EXPECT_EQ(to_seconds(lose("node:a2", "600s", "100s")->fault_end()), 264) << "a permission is no reason to evict";
}

TEST_F(PodsOnLostNodes, LeadASelectorToTheApps) {
  EXPECT_THAT(lose("one(with_apps(role:agent))", "5s")->blast.zones_cut, ElementsAre("b"));
  placement_.hosts[1].pods.clear();
  EXPECT_THAT(lose("one(with_apps(role:agent))", "5s")->blast.zones_cut, ElementsAre("a"));
}

}  // namespace
}  // namespace zq
