// Checks that the systems and the cluster file agree on the zone and region of each node. If they did not, a fault in
// "zone b" would affect other nodes than those in the system's zone b.
//
// A system may use other zone names ("us-east-1a" for "a"), as long as each maps to one zone of the cluster file.
// Equal names match, and so do names that all end with the cluster file's names. If the system also reports regions,
// it may use the same zone name in several regions. The options zone_names and region_names override the mapping.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "controller/systems/adapter.h"

namespace zq {

// Returns the topology labels of the members that are nodes of the cluster file.
[[nodiscard]] std::vector<TopologyClaim> claims_of(const std::string& system, const std::vector<Member>& members);

struct MisplacedNode {
  TopologyClaim claim;
  std::string_view what;  // the level that differs: "zone" or "region"
  std::string text;       // "swarm says b1 is in zone b, cluster.toml:41:9 says c"
  std::string hint;       // option that would map the name; empty if none would
};
// Returns an entry for each reported zone or region in `claims` that differs from the cluster file, in their order.
[[nodiscard]] std::vector<MisplacedNode> find_misplaced(const Cluster& cluster,
                                                        const std::vector<TopologyClaim>& claims);
// Fails with kRefused, listing the first differences, if a reported zone or region differs from the cluster file.
Status check_topology_labels(const Cluster& cluster, const std::vector<TopologyClaim>& claims);

// Fails with kInput if the system's option zone_names or region_names refers to a zone or region that the cluster file
// does not have.
Status check_zone_names(const Cluster& cluster, const SystemSpec& system);

}  // namespace zq
