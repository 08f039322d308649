// Computes an experiment's blast radius, including lost quorums, and checks it against [limits].
#pragma once

#include <vector>

#include "controller/plan/fault_demands.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Computes the blast radius. The plan's groups, phases and processes must be filled in.
Result<BlastRadius> measure_blast(const PlanInput& input, const Plan& plan, const std::vector<ResolvedFault>& faults,
                                  const FaultDemands& demands, const std::vector<GroupId>& group_of);

// Fails with kRefused if the blast radius exceeds [limits]. The message names the limit and how to raise it.
Status check_limits(const PlanInput& input, const BlastRadius& blast);

// Returns whether, at some instant, no majority of the voters is alive and connected in both directions. Returns false
// without voters. The system's ports are unknown here, so blocking any TCP or UDP port counts as a partition.
[[nodiscard]] bool loses_quorum(const SystemSpec& system, const std::vector<NodeId>& voters, const Plan& plan,
                                const FaultDemands& demands, const std::vector<GroupId>& group_of);

}  // namespace zq
