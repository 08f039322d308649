// Plans the hooks through which a provider loses a zone too, and refuses faults that need one and have none.
#pragma once

#include "controller/plan/faults.h"

namespace zq {

// Fills in Plan::zone_hooks. `faults` are those of Plan::faults. Refuses a fault that ends before one of its hooks
// would run, or that takes an external which fails over without a hook that covers it.
Status plan_zone_hooks(const Cluster& cluster, const std::vector<ResolvedFault>& faults, Plan& plan);

// Returns whether a hook of the plan covers a part in that zone; see HookSpec::covers().
[[nodiscard]] bool is_covered_by_hook(const Cluster& cluster, const Plan& plan, const std::string& zone,
                                      const std::vector<IpPrefix>& addresses, std::optional<ExternalKind> kind);

// Returns a line for each of Plan::zone_hooks, which says how its effect ends.
[[nodiscard]] std::vector<std::string> describe_zone_hooks(const Cluster& cluster, const Plan& plan);

}  // namespace zq
