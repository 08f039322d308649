// Tests which paths of a large cluster are probed, and how often.
#include "controller/run/probe_rate.h"

#include "agent/base/enough_probes.h"
#include "controller/plan/groups.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test {
namespace {

struct ProbedCluster {
  explicit ProbedCluster(const std::vector<std::size_t>& sizes) : groups(sizes.size()) {
    add_zone(cluster, "a");
    for (std::size_t group = 0; group < sizes.size(); ++group) {
      while (groups[group].size() < sizes[group]) {
        const auto node = static_cast<NodeId>(cluster.nodes.size());
        add_node(cluster, fmt::format("n{}", node), "a", {"agent"}, {fmt::format("fd66::{:x}", node + 1)});
        groups[group].push_back(node);
        group_of.push_back(group);
      }
    }
  }

  Cluster cluster = empty_testbed("large");
  std::vector<std::vector<NodeId>> groups;
  std::vector<std::size_t> group_of;
};

TEST(ProbeSample, CoversEveryNodeAndPairOfGroupsAtAConstantCost) {
  for (const std::vector<std::size_t>& sizes : {std::vector<std::size_t>{50, 50}, {1, 4999}, {1, 2, 17, 300, 1000}}) {
    const ProbedCluster large(sizes);
    const auto targets = choose_path_targets(large.cluster, large.groups);
    std::vector<std::size_t> probers(targets.size());
    std::set<std::pair<std::size_t, std::size_t>> pairs;
    for (NodeId node = 0; node < targets.size(); ++node) {
      ASSERT_FALSE(targets[node].empty());
      ASSERT_LE(targets[node].size(), sizes.size());
      for (const NodeId target : targets[node]) {
        ++probers[target];
        if (large.group_of[node] != large.group_of[target]) pairs.emplace(large.group_of[node], large.group_of[target]);
      }
    }
    EXPECT_EQ(pairs.size(), sizes.size() * (sizes.size() - 1));
    EXPECT_GE(std::ranges::min(probers), 1U);
    EXPECT_LE(std::ranges::max(probers), 1 + kMostProbers * (sizes.size() - 1));
  }
}

TEST(ProbeSample, IsSparseOnlyIfALargeRunMeasuresNothing) {
  const Cluster large = ProbedCluster({kSparseProbesFrom}).cluster;
  const Experiment plain = experiment({phase("cut", "10s", {fault(FaultKind::kPartition, "node:n0", "node:n1")})});
  const RunOptions sparse = with_probe_rate({}, plain, large);
  EXPECT_EQ(sparse.arm.probe_rate, kSparseProbeRate);
  EXPECT_GT(to_seconds(sparse.pace.paths_before) * kSparseProbeRate, double{kEnoughProbes});

  const Cluster small = ProbedCluster({kSparseProbesFrom - 1}).cluster;
  EXPECT_EQ(with_probe_rate({}, plain, small).arm.probe_rate, kProbeRate);
  RunOptions chosen;
  chosen.arm.probe_rate = 7;
  EXPECT_EQ(with_probe_rate(chosen, plain, large).arm.probe_rate, 7);

  std::vector<Experiment> measuring(5, plain);
  measuring[0].phases[1].faults.at(0).kind = FaultKind::kImpair;
  measuring[1].phases[1].faults.at(0).period = 1_sec;
  measuring[2].phases[1].faults.at(0).scope.larger_than = 1400;
  measuring[3].limits.abort_if = Expression::parse_condition("max(net.loss) > 0.1", {}).value();
  measuring[4].expectations.emplace_back().condition = Expression::parse_condition("max(net.rtt_ms) < 9", {}).value();
  for (const Experiment& candidate : measuring)
    EXPECT_EQ(with_probe_rate({}, candidate, large).arm.probe_rate, kProbeRate);
}

TEST(ProbeSample, IsSlowerOnlyIfEveryFaultIsCertainToBeLong) {
  const Cluster cluster = ProbedCluster({3}).cluster;
  const auto lasting = [](const char* length) {
    return experiment({phase("cut", length, {fault(FaultKind::kPartition, "node:n0", "node:n1")})});
  };
  const RunOptions slow = with_probe_rate({}, lasting("election_max + 20s"), cluster);
  EXPECT_EQ(slow.arm.probe_rate, kLongFaultProbeRate);
  EXPECT_GT(to_seconds(slow.pace.paths_before) * kLongFaultProbeRate, double{kEnoughProbes});

  std::vector<Experiment> others(5, lasting("20s"));
  others[0] = lasting("election_max + 19s");
  others[1].phases[1].faults.at(0).after = 1_sec;
  others[2].phases[1].faults.at(0).lasts = 1_sec;
  others[3].phases[1].faults.at(0).kind = FaultKind::kImpair;
  others[4].phases[1].until = Expression::parse_condition("min(net.reachable) == 0", {}).value();
  for (const Experiment& other : others) EXPECT_EQ(with_probe_rate({}, other, cluster).arm.probe_rate, kProbeRate);
}

}  // namespace
}  // namespace zq::test
