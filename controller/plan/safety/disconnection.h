// Determines the nodes that the faults disconnect from the controller, with control = "disconnected".
#pragma once

#include <vector>

#include "controller/plan/fault_demands.h"
#include "controller/plan/plan.h"

namespace zq {

// Fills in Plan::disconnected; needs the plan's groups, phases and blast radius. A controller that is not on a node
// counts as part of the unaffected side. Any network fault between a node and the controller disconnects the node,
// since it may drop heartbeats. Fails with kInput if a phase needs to query a leader while nodes are disconnected.
Status plan_disconnection(const PlanInput& input, const FaultDemands& demands, Plan& plan);

}  // namespace zq
