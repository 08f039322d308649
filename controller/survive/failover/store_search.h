// What `zonequake failover` does before it has steps: it checks its arguments, and looks for the stores in a copy.
#pragma once

#include <optional>
#include <string>

#include "controller/campaign/campaign.h"
#include "controller/campaign/cluster_target.h"
#include "controller/survive/failover/used_stores.h"
#include "experiments/format/experiment/survive_spec.h"

namespace zq {

// Fails with kInput for each mistake that shows before the cluster is up.
Status check_failovers(const Cluster& cluster, const SurviveSpec& spec);

// Returns the lines that a user consents to.
[[nodiscard]] std::string describe_failovers(const Cluster& cluster);

struct StoreSearch {
  RunOutcome run;
  std::optional<FoundStores> found = {};  // empty if that run ended early
};

// Sends the requests for a few seconds, and prints the stores that they use. Fails like Campaign::run() and
// find_used_stores().
Result<StoreSearch> search_stores(Campaign& campaign, ClusterTarget& target, const SurviveSpec& spec,
                                  RunOptions options, const PrintLine& print);

}  // namespace zq
