#include "results/verdict/scope/never_lost.h"

#include <gmock/gmock.h>

#include "controller/plan/scope_facts.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

TEST(NeverLost, APodThatOutlivesItsZonePreventsAPass) {
  Cluster cluster = test::three_zones();
  Plan plan;
  plan.faults.emplace_back().impact.targets = {NodeSet{1}};
  const std::vector<PodPlacement::Pod> app{{"shop", "web", 300, true}};
  std::string incomplete;
  const auto codes = [&](const PodPlacement::Host& host, bool whole_zones = true) {
    const PodPlacement placement{.hosts = {{"a2", "1a", 1U, true, app}, {"b2", "1b", 3U, true, app}, host},
                                 .incomplete = incomplete};
    const Findings findings = assess_never_lost(
        scope_facts(cluster, plan, placement, whole_zones ? std::optional(ServicePaths()) : std::nullopt));
    std::set<FindingCode> found;
    for (const RunFinding& finding : findings.all()) found.insert(finding.code);
    return found;
  };
  const std::set named{FindingCode::kNeverLost}, undecided{FindingCode::kNeverLost, FindingCode::kServiceAroundFault};
  EXPECT_EQ(codes({"b1", "1b", 2U, true, app}), named) << "a1 has no Node object";
  EXPECT_EQ(codes({"a1", "1a", 0U}), named);
  EXPECT_EQ(codes({"a1", "1a", 0U, true, app}), undecided);
  EXPECT_EQ(codes({"fargate", "1a", std::nullopt, true, app}), undecided);
  EXPECT_EQ(codes({"fargate", "1d", std::nullopt, true, app}), undecided) << "no step loses that zone";
  EXPECT_EQ(codes({"fargate", "1b", std::nullopt, true, app}), named);
  EXPECT_EQ(codes({"dead", "1a", std::nullopt, false, app}), named);
  EXPECT_EQ(codes({"fargate", "1a", std::nullopt, true, app}, /*whole_zones=*/false), named);
  std::vector<PodPlacement::Pod> other{{"kube-system", "dns", 300}};
  EXPECT_EQ(codes({"a1", "1a", 0U, true, other}), named);
  other[0].may_serve_others = true;
  EXPECT_EQ(codes({"a1", "1a", 0U, true, other}), undecided);
  EXPECT_EQ(codes({"master", "", std::nullopt, true, other}), undecided);
  EXPECT_EQ(codes({"fargate", "1d", std::nullopt, true, other}), named);
  incomplete = "status 403";
  EXPECT_EQ(codes({"a1", "1a", 0U}), undecided);
  incomplete.clear();
  plan.apps.emplace_back().replace_within = std::chrono::minutes(6);
  EXPECT_EQ(codes({"a1", "1a", 0U}), named);
  cluster.nodes[0].roles.emplace_back("agent");
  EXPECT_EQ(codes({"a1", "1a", 0U}), undecided);
  plan.faults[0].impact.targets[0].insert(0);
  EXPECT_THAT(codes({"b1", "1b", 2U, true, app}), testing::IsEmpty());
}

TEST(NeverLost, NamesTheNodesOfItsZone) {
  Cluster cluster = test::three_zones();
  cluster.nodes[0].zone = kNeverLostZone;
  cluster.nodes[0].roles = {"exporter", "proxy"};
  EXPECT_THAT(assess_never_lost(scope_facts(cluster, {}, std::nullopt, ServicePaths())).texts(FindingEffect::kNote),
              testing::ElementsAre("a1 (exporter, proxy)"));
}

}  // namespace
}  // namespace zq
