// Plans process faults, and determines which nodes they take down.
#pragma once

#include <string>
#include <vector>

#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Fills in Plan::processes, and `down` and `kill_after` of the phases. A node that is killed again in the phase of its
// restart stays down in between. Fails with kInput if two faults act on a node's processes at the same time, or if a
// node is still down at the end.
Status plan_processes(const PlanInput& input, const std::vector<ResolvedFault>& faults, Plan& plan);

// Returns the nodes on which the step acts on a voting process of the system.
[[nodiscard]] NodeSet nodes_with_hit_voters(const ProcessStep& step, const SystemSpec& system);
// Returns the nodes on which the system is down at that instant: killed, stopped, paused, stalled, powered off or
// targeted by a hook. A restarted process counts as down until the end of that phase.
[[nodiscard]] NodeSet dead_nodes(const Plan& plan, const SystemSpec& system, Nanos at);

}  // namespace zq
