// Splits nodes into batches that are armed or disarmed one after the other.
#pragma once

#include <algorithm>
#include <vector>

#include "experiments/format/cluster/cluster.h"

namespace zq {

using Batches = std::vector<std::vector<std::size_t>>;

inline void add_batches(const std::vector<std::size_t>& nodes, std::size_t size, Batches& batches) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i % size == 0) batches.emplace_back();
    batches.back().push_back(nodes[i]);
  }
}

// Adds batches of nodes that lose packets while the gate is attached or detached. Plain workers go together up to 1 %
// of the cluster. Any other node goes alone, as it may be part of a quorum.
inline void add_disturbing_batches(const Cluster& cluster, const std::vector<std::size_t>& nodes, Batches& batches) {
  constexpr std::size_t kNodesPerDisturbed = 100;
  std::vector<std::size_t> workers, others;
  for (const std::size_t node : nodes) {
    const auto& roles = cluster.nodes[node].roles;
    (roles.size() == 1 && *roles.begin() == "agent" ? workers : others).push_back(node);
  }
  add_batches(others, 1, batches);
  add_batches(workers, std::max<std::size_t>(1, cluster.nodes.size() / kNodesPerDisturbed), batches);
}

}  // namespace zq
