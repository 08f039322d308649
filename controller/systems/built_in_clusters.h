// The clusters that ship with zonequake: the files in clusters/, and each system in each topology, such as "etcd-t4".
#pragma once

#include <set>
#include <string>

#include "agent/base/error.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

[[nodiscard]] std::set<std::string> built_in_clusters();

// A system in a topology has no file. Its text is that of topologies/systems/SYSTEM.toml and topologies/TOPOLOGY.toml,
// and its path is its name. Fails with kInput for an unknown name, and suggests the closest one.
Result<Cluster> load_built_in_cluster(const std::string& name);

}  // namespace zq
