// The part of a plan that the judge and the reports read back.
#pragma once

#include "controller/plan/plan.h"
#include "results/records/stored_plan.h"

namespace zq {

// `settings` are those of the live cluster, if it was read.
[[nodiscard]] StoredPlan record_plan(const Plan& plan, const Cluster& cluster, const ClusterSettings& settings);

// Returns the nodes' names, in the same order.
[[nodiscard]] std::vector<std::string> names_in_plan(const Cluster& cluster, const auto& nodes) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(cluster.nodes[node].name);
  return names;
}

}  // namespace zq
