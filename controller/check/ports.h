// Lists the TCP connections that `zonequake check` tests, to systems and to app instances. Does no I/O.
#pragma once

#include <vector>

#include "controller/systems/facts.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Returns connections from every node to the masters, schedulers and coordinators, and from those to every node, so the
// count is linear in the number of nodes. The ports are those of the cluster file's endpoints and SystemKind::ports.
// Only nodes with a zonequake agent are used as sources.
[[nodiscard]] std::vector<PortFacts> ports_to_try(const Cluster& cluster);

// Returns, for each zone, the first node whose agent answers.
[[nodiscard]] std::map<std::string, NodeId> first_of_zones(const Cluster& cluster, const Facts& facts);

// Returns connections from one node per zone to the app instances with their own address and a known port. Only the
// first kMostInstances are included, to limit the load on large clusters. Nodes in facts.unchecked are not sources.
inline constexpr std::size_t kMostInstances = 100;
[[nodiscard]] std::vector<PortFacts> instances_to_try(const Cluster& cluster, const Facts& facts);

}  // namespace zq
