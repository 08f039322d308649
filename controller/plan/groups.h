// Divides the nodes into groups that every fault treats alike, and chooses the targets of path probes.
#pragma once

#include <vector>

#include "controller/plan/addresses/attribution.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Returns the group of each node, numbered in the order of their first nodes. Two nodes share a group if they are on
// the same sides of every fault, both or neither have an agent, neither is a container of the other, and no fault
// separates either from one of its containers. A host's packet filter needs the last two rules to recognise packets
// that it only forwards to a container node, because other nodes filter those.
[[nodiscard]] std::vector<GroupId> partition_nodes(const Cluster& cluster, const std::vector<ResolvedFault>& faults,
                                                   const Inventories& inventories);

// From this many nodes on, the path probes are a smaller sample.
inline constexpr std::size_t kSparseProbesFrom = 100;
// In such a cluster, at most this many members of one group with the same address families probe one agent.
inline constexpr std::size_t kMostProbers = 16;

// Returns the nodes that each node probes: two of every other node group and one of its own, evenly. A target must
// share an address family with the node. Nodes without an agent can be targets, but send no probes.
// In a large cluster, a node probes at most one agent of every other group. In a Compose project, it probes one
// member of every group in each of its networks.
[[nodiscard]] std::vector<std::vector<NodeId>> choose_path_targets(const Cluster& cluster,
                                                                   const std::vector<std::vector<NodeId>>& groups);

}  // namespace zq
