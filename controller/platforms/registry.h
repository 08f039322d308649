// The list of platforms, and the steps that turn a command's choice into a cluster.
#pragma once

#include "controller/run/hosting.h"

namespace zq {

// Returns the platforms that the cluster is on.
[[nodiscard]] Platforms platforms_of(const Cluster& cluster);
// Likewise with its site, which may be null.
[[nodiscard]] Hosting hosting_of(const Cluster& cluster, const Site* site);

// Returns whether an argument has a slash or ends with ".toml", ".yaml" or ".yml". Any other is a built-in name,
// whatever files exist, because another user may be able to create files in the current directory.
[[nodiscard]] bool names_a_file(const std::string& name);

// Lists the nodes and the members of the systems, but no workloads. It needs no agents.
Result<Cluster> read_cluster(const ClusterChoice& choice);
// Calls Platform::choose() of all platforms, and declares the addresses.
Status apply_choice(const ClusterChoice& choice, Cluster& cluster);
// Calls Platform::update_nodes() of the cluster's platforms, resolves the declared DNS names again, and takes the
// inventory.
Result<Cluster> with_updated_nodes(Cluster cluster);

}  // namespace zq
