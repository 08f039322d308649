// Reads the output of a cluster's inventory command: TOML with the table [subnets] and [[external]] tables.
// docs/clouds.md describes it.
#pragma once

#include "experiments/format/cluster/cluster.h"

namespace zq {

// Adds the subnets and the externals to the cluster, whose text stays the same. A zone that the cluster lacks is never
// lost, so its subnets are left out and its externals get no zone. Fails with kInput, and changes nothing, if the
// output is malformed or empty, repeats a declaration, or contradicts itself or the zones of the nodes.
Status add_inventory(const std::string& output, Cluster& cluster);

}  // namespace zq
