// Predicts what the faults do to everything that the platform shows, whether or not it is tested.
#pragma once

#include "controller/plan/plan.h"

namespace zq {

// Fills in `down`, `name_servers`, `lasts` and `takes_nodes`. Needs the plan's faults, groups, addresses and
// partitions.
void add_harm_to_bystanders(const PlanInput& input, const Plan& plan, BlastRadius& blast);

// Returns the untested workloads that the faults would take down only because instances are not ready, as after an
// earlier fault. `missing` counts the instances that are not ready.
[[nodiscard]] std::vector<DownWorkload> recovering_bystanders(const Plan& plan, const PodPlacement& placement);

// Returns "db/orders (2 of 3 pods); shop/cache (its only pod)".
[[nodiscard]] std::string describe_down_workloads(const std::vector<DownWorkload>& workloads, const char* unit);

}  // namespace zq
