#include "controller/plan/safety/disconnection.h"

#include <gmock/gmock.h>

#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace)
using testing::HasSubstr;
using testing::IsEmpty;
using Disconnected = std::map<std::string, Nanos>;

Experiment severing(std::vector<Phase> phases) {
  Experiment result = experiment(std::move(phases));
  result.disconnects_agents = true;
  return result;
}

Plan planned(const Experiment& experiment, const char* controller = nullptr) {
  const Cluster cluster = three_zones();
  PlanInput input{.cluster = cluster, .experiment = experiment, .variables = {}};
  if (controller != nullptr) {
    input.controller = static_cast<NodeId>(cluster.find_node(controller) - cluster.nodes.data());
  }
  const auto plan = make_plan(input);
  if (!plan) ADD_FAILURE() << plan.error().message;
  return plan.value_or(Plan{});
}

Disconnected names(const Plan& plan) {
  Disconnected result;
  for (const auto& [node, from] : plan.disconnected) result[three_zones().nodes[node].name] = from;
  return result;
}

Fault cut_off(const char* zone) { return fault(FaultKind::kPartition, zone, std::string("!") + zone); }

TEST(Disconnection, AffectsNodesPartitionedFromTheController) {
  const Experiment cut = severing({phase("calm", "5s"), phase("cut", "30s", {cut_off("zone:b")})});
  EXPECT_EQ(names(planned(cut, "a1")), (Disconnected{{"b1", 5_sec}, {"b2", 5_sec}}));
  EXPECT_EQ(names(planned(cut, "b1")), (Disconnected{{"a1", 5_sec}, {"a2", 5_sec}, {"c1", 5_sec}, {"c2", 5_sec}}));
  EXPECT_EQ(names(planned(cut)), names(planned(cut, "a1"))) << "it is on no node: on the whole side";
  EXPECT_TRUE(planned(cut, "a1").cuts_control);
  EXPECT_FALSE(planned(cut).cuts_control) << "no gate sees its connections";
}

TEST(Disconnection, LastsFromTheFirstFaultOnTheWay) {
  Fault delay = fault(FaultKind::kImpair, "zone:a", "zone:c");
  delay.impairments.emplace_back().delay = 1_sec;
  const Experiment both =
      severing({phase("slow", "10s", {delay}), phase("cut", "30s", {cut_off("zone:b"), cut_off("zone:c")})});
  EXPECT_EQ(names(planned(both, "a1")), (Disconnected{{"b1", 10_sec}, {"b2", 10_sec}, {"c1", 0_sec}, {"c2", 0_sec}}));
  const Experiment elsewhere = severing({phase("cut", "30s", {fault(FaultKind::kPartition, "zone:b", "zone:c")})});
  EXPECT_THAT(names(planned(elsewhere, "a1")), IsEmpty());
}

TEST(Disconnection, AffectsNoNodeUnlessRequested) {
  const Plan plan = planned(experiment({phase("cut", "30s", {cut_off("zone:b")})}), "a1");
  EXPECT_THAT(plan.disconnected, IsEmpty());
  EXPECT_FALSE(plan.cuts_control);
}

TEST(Disconnection, IsReportedToPeople) {
  const Experiment cut = severing({phase("cut", "30s", {cut_off("zone:b")})});
  EXPECT_THAT(describe_plan(planned(cut, "a1"), three_zones(), cut), HasSubstr("T to T+30s: b1, b2\n"));
}

TEST(Disconnection, RejectsLaterFaultsThatDependOnALeader) {
  Cluster cluster = three_zones();
  add_system(cluster, "store", "role:master");
  const LiveCluster live{.leader = [](const std::string&) -> Result<NodeId> { return 4; }};
  const auto plan_with = [&](std::vector<Phase> phases) {
    const Experiment experiment = severing(std::move(phases));
    const auto plan = make_plan({.cluster = cluster, .experiment = experiment, .variables = {}, .live = &live});
    return plan ? std::string() : message_with_code(plan.error());
  };
  const Phase led = phase("led", "30s", {fault(FaultKind::kPartition, "node_of(leader(store))", "zone:a")});
  EXPECT_EQ(plan_with({led}), "");
  EXPECT_THAT(plan_with({phase("cut", "30s", {cut_off("zone:b")}), phase("calm", "5s"), led}),
              test::is_refusal(RefusalCode::kFaultNotEnforceable, "'led'"));
}

}  // namespace
}  // namespace zq
