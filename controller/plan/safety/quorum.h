// The quorum rule: the voters that are up, and that the faults leave running and connected, must be a majority of all
// voters. The planner applies it to what it is told, and a run to what it observes (run/monitors/quorum_guard.h).
// Instants count from the end of the baseline.
#pragma once

#include <set>
#include <vector>

#include "controller/plan/plan.h"

namespace zq {

// Returns the instants at which the first fault, a process fault or a partition begins. One that only continues in the
// next phase does not begin again.
[[nodiscard]] std::set<Nanos> fault_starts(const Plan& plan);

// Applies the rule at one instant. It holds for a system without voters.
[[nodiscard]] bool keeps_majority(const Plan& plan, const SystemSpec& system, const std::vector<Voter>& voters,
                                  Nanos at);
// Returns whether any of the plan's faults breaks the rule.
[[nodiscard]] bool loses_quorum(const Plan& plan, const SystemSpec& system, const std::vector<Voter>& voters);

}  // namespace zq
