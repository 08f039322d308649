// Finds the stores of `zonequake failover` and of `survive --managed`: by their names, and then in a copy.
#pragma once

#include <optional>
#include <string>

#include "controller/campaign/campaign.h"
#include "controller/campaign/cluster_target.h"
#include "controller/survive/failover/used_stores.h"
#include "experiments/format/experiment/survive_spec.h"

namespace zq {

// Returns the user's words for the stores that are to fail over.
[[nodiscard]] std::vector<std::string> store_names(const SurviveSpec& spec);

// Returns the stores that the spec names. For `failover` without names, those are the [[external]] databases of a
// cluster that is no copy. Fails with kInput for each mistake that shows before the cluster is up.
Result<FoundStores> declared_stores(const Cluster& cluster, const SurviveSpec& spec);

// Returns whether only search_stores() can show which stores there are, or what they speak.
[[nodiscard]] bool needs_search(const SurviveSpec& spec, const FoundStores& declared);

// Returns the lines that a user consents to while the stores are unknown.
[[nodiscard]] std::string describe_failovers(const Cluster& cluster);

struct StoreSearch {
  RunOutcome run;
  std::optional<FoundStores> found = {};  // empty if that run ended early
};

// Sends the requests for a few seconds, and prints the stores that they use. Fails like Campaign::run() and
// find_used_stores().
Result<StoreSearch> search_stores(Campaign& campaign, ClusterTarget& target, const FoundStores& declared,
                                  RunOptions options, const PrintLine& print);

}  // namespace zq
