// Tests which nodes filter multicast and broadcast packets, and the plan's notes if none can.
#include <gmock/gmock.h>
#include <netinet/in.h>

#include "agent/base/capability.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using namespace test;  // NOLINT(google-build-using-namespace)
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

Experiment slow(const Scope& scope = {}) {
  Fault fault = test::fault(FaultKind::kImpair, "zone:a", "zone:b");
  fault.impairments.resize(1);
  fault.impairments[0].delay = 10ms;
  fault.scope = scope;
  return experiment({phase("slow", "10s", {fault})});
}

// Returns, for each impairment by b's nodes of packets from a, whether it is for multicast only.
std::vector<bool> impaired_by_receivers(const Plan& plan) {
  std::vector<bool> only_to_many;
  for (const NodeId node : {2U, 3U}) {
    const ScheduleEntry* entry = find_entry(plan.schedules[node], Direction::kIngress, plan.schedules[0].group);
    if (entry == nullptr) continue;
    for (const FaultSegment& segment : entry->segments) {
      if (segment.treatment == Treatment::kImpair) only_to_many.push_back(segment.to_many);
    }
  }
  return only_to_many;
}

std::vector<std::string> untreated(const Plan& plan) {
  std::vector<std::string> boundaries;
  for (const auto& [from, to, why] : plan.untreated) {
    boundaries.push_back(fmt::format("{} to {}: {}", from, to, why));
  }
  return boundaries;
}

TEST(PlanMulticast, ReceiversImpairItWhereSendersImpairTheRest) {
  const Cluster cluster = three_zones();
  const auto plan = plan_of(cluster, slow());
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_THAT(impaired_by_receivers(*plan), ElementsAre(true, true));
  EXPECT_THAT(untreated(*plan), IsEmpty());
  EXPECT_THAT(describe_plan(*plan, cluster, slow()), Not(HasSubstr("multicast")));
}

TEST(PlanMulticast, ReceiversImpairEverythingOfSendersWithoutAnAgent) {
  Cluster cluster = three_zones();
  cluster.nodes[0].agent = cluster.nodes[1].agent = kNoAgent;
  const auto plan = plan_of(cluster, slow());
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_THAT(impaired_by_receivers(*plan), ElementsAre(false, false));
  // These are the packets from b back to a.
  EXPECT_THAT(untreated(*plan), ElementsAre("1 to 0: no agent"));
}

TEST(PlanMulticast, ReceiversWithoutAnAgentAreNamed) {
  Cluster cluster = three_zones();
  cluster.nodes[2].agent = cluster.nodes[3].agent = kNoAgent;
  for (const FaultKind kind : {FaultKind::kPartition, FaultKind::kOneWay}) {
    const Experiment cut = experiment({phase("cut", "10s", {fault(kind, "zone:a", "zone:b")})});
    const auto plan = plan_of(cluster, cut);
    ASSERT_TRUE(plan) << plan.error().message;
    EXPECT_THAT(untreated(*plan), ElementsAre("0 to 1: no agent"));
    EXPECT_THAT(describe_plan(*plan, cluster, cut),
                HasSubstr("multicast and broadcast packets from group 0 reach group 1 "
                          "unfiltered (no agent); if there are any, the run is inconclusive"));
  }
}

TEST(PlanMulticast, ReceiversThatLackSomethingAreNamedAndRequestedForNothing) {
  const Cluster cluster = three_zones();
  const Experiment wanted = slow();
  const std::set<std::string> line{capability::kGate, capability::kDelayLine, capability::kQueues, capability::kHtb};
  std::vector<std::set<std::string>> capabilities(6, line);
  for (const NodeId node : {0U, 1U, 2U}) capabilities[node].insert(capability::kNetem);
  const auto plan =
      make_plan({.cluster = cluster, .experiment = wanted, .variables = {}, .capabilities = capabilities});
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_THAT(impaired_by_receivers(*plan), IsEmpty()) << "b2 has no netem";
  EXPECT_THAT(untreated(*plan), ElementsAre("0 to 1: no netem"));
}

TEST(PlanMulticast, AFaultOfConnectionsIsNotAboutIt) {
  Cluster cluster = three_zones();
  Scope tcp;
  tcp.protocol = IPPROTO_TCP;
  const auto plan = plan_of(cluster, slow(tcp));
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_THAT(impaired_by_receivers(*plan), IsEmpty());
  cluster.nodes[2].agent = cluster.nodes[3].agent = kNoAgent;
  EXPECT_THAT(untreated(*plan_of(cluster, slow(tcp))), IsEmpty());
}

}  // namespace
}  // namespace zq
