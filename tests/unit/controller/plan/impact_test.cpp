#include "controller/plan/impact.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <random>

#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

Fault fault_between(FaultKind kind, const std::vector<std::string>& sides) {
  Fault fault = test::fault(kind, sides[0], sides[1]);
  for (std::size_t i = 2; i < sides.size(); ++i) fault.more.push_back(test::selector(sides[i]));
  if (kind == FaultKind::kImpair) fault.impairments.emplace_back().loss = {LossModel::Kind::kRandom, {0.5}};
  return fault;
}

Result<Plan> plan_with_fault(const Cluster& cluster, const Fault& fault) {
  return test::plan_of(cluster, test::experiment({test::phase("fault", "9s", {fault})}));
}

Impact impact_between(FaultKind kind, const std::vector<std::string>& sides) {
  return plan_with_fault(test::three_zones(), fault_between(kind, sides)).value().faults.at(0).impact;
}

TEST(FaultImpact, TheSideWithOutsideSurvivesSoTheLimitCountsAllOthers) {
  Cluster cluster = test::three_zones();
  cluster.limits.max_zones_cut = 1;
  const std::vector<std::vector<std::string>> refused{
      {"all", "outside"}, {"outside", "all"}, {"!zone:a", "zone:a | outside"}, {"zone:a | outside", "!zone:a"}};
  for (const std::vector<std::string>& sides : refused) {
    EXPECT_THAT(test::refusal_of(plan_with_fault(cluster, fault_between(FaultKind::kPartition, sides))),
                test::exceeds("max_zones_cut"))
        << sides[0];
  }
  EXPECT_TRUE(plan_with_fault(cluster, fault_between(FaultKind::kPartition, {"!zone:a | outside", "zone:a"})));
}

TEST(FaultImpact, AnImpairmentDegradesWhatIsNamedEvenIfThatIsLarger) {
  EXPECT_THAT(impact_between(FaultKind::kImpair, {"!zone:a | outside", "zone:a"}).degraded, ElementsAre(0, 1));
  EXPECT_THAT(impact_between(FaultKind::kImpair, {"zone:a | zone:b", "!(zone:a | zone:b)"}).degraded,
              ElementsAre(0, 1, 2, 3));
  EXPECT_THAT(impact_between(FaultKind::kImpair, {"zone:a", "zone:b | zone:c"}).degraded, IsEmpty());
}

TEST(FaultImpact, ALinkLosesNoSideAndAimsAtBoth) {
  for (const FaultKind kind : {FaultKind::kPartition, FaultKind::kOneWay, FaultKind::kImpair}) {
    const Impact link = impact_between(kind, {"zone:a", "zone:b"});
    EXPECT_THAT(link.lost, IsEmpty());
    EXPECT_THAT(link.targets, ElementsAre(NodeSet{0, 1}, NodeSet{2, 3}));
  }
}

class PermutedSides : public testing::Test {
 protected:
  unsigned roll(unsigned least, unsigned most) { return std::uniform_int_distribution(least, most)(random_); }

  Cluster some_cluster() {
    Cluster cluster = test::empty_testbed("random");
    const unsigned zones = roll(2, 5);
    for (unsigned zone = 0; zone < zones; ++zone) test::add_zone(cluster, fmt::format("z{}", zone));
    for (unsigned node = 0, count = roll(zones + 1, 10); node < count; ++node) {
      test::add_node(cluster, fmt::format("n{}", node), fmt::format("z{}", node < zones ? node : roll(0, zones - 1)),
                     {"agent"}, {fmt::format("10.70.{}.1", node)});
    }
    cluster.services.emplace_back().http = "http://10.70.0.1/";
    cluster.limits.max_zones_cut = roll(1, zones);
    return cluster;
  }

  std::vector<NodeSet> some_sides(const Cluster& cluster, unsigned count) {
    std::vector<NodeSet> sides(count);
    const bool leaves_some_out = roll(0, 3) == 0;
    for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
      if (node < count || !leaves_some_out || roll(0, 1) == 0)
        sides[node < count ? node : roll(0, count - 1)].insert(node);
    }
    return sides;
  }

  // Returns all that the limits, the clients and the rules for paths read.
  static std::string consequences(const Result<Plan>& plan) {
    if (!plan) return "refused";
    const PlannedFault& fault = plan->faults.at(0);
    const Impact& impact = fault.impact;
    return testing::PrintToString(std::tuple(impact.lost, impact.degraded, impact.harmed, fault.lost, fault.degraded,
                                             std::set<NodeSet>(impact.targets.begin(), impact.targets.end()),
                                             plan->blast.zones_cut, plan->blast.quorum_at_risk));
  }

  std::mt19937 random_{113};
};

TEST_F(PermutedSides, ChangeNoPlanAndNoLimit) {
  std::map<bool, int> tried;  // by whether the plan was allowed
  for (int round = 0; round < 400; ++round) {
    const Cluster cluster = some_cluster();
    const FaultKind kind = roll(0, 2) == 0 ? FaultKind::kImpair : FaultKind::kPartition;
    const std::vector<NodeSet> sides = some_sides(cluster, kind == FaultKind::kPartition ? roll(2, 3) : 2);
    std::vector<std::string> texts;
    std::set<std::size_t> widths;
    for (const NodeSet& side : sides) {
      texts.push_back(test::nodes_text(cluster, side));
      std::set<std::string> zones;
      for (const NodeId node : side) zones.insert(cluster.nodes[node].zone);
      widths.insert(zones.size());
    }
    const bool has_rest = sides.size() == 2 && roll(0, 1) == 0, has_outside = roll(0, 1) == 0;
    if (has_rest) texts[1] = "!(" + texts[0] + ")";
    if (has_outside) texts[roll(0, 1)] += " | outside";
    // Only their order can tell such sides apart.
    if (sides.size() == 2 && widths.size() == 1 && !has_rest && !has_outside) continue;
    std::ranges::sort(texts);
    const Result<Plan> first = plan_with_fault(cluster, fault_between(kind, texts));
    ++tried[first.has_value()];
    while (std::ranges::next_permutation(texts).found) {
      ASSERT_EQ(consequences(plan_with_fault(cluster, fault_between(kind, texts))), consequences(first))
          << testing::PrintToString(texts);
    }
  }
  EXPECT_GT(tried[true], 100);
  EXPECT_GT(tried[false], 20);
}

}  // namespace
}  // namespace zq
