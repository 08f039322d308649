// Computes an experiment's blast radius, including lost quorums, and checks it against [limits].
#pragma once

#include <vector>

#include "controller/plan/fault_demands.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Computes the blast radius. The plan's groups, its nodes' schedules, its phases and processes must exist.
Result<BlastRadius> measure_blast(const PlanInput& input, const Plan& plan, const std::vector<ResolvedFault>& faults,
                                  const FaultDemands& demands);

// Fails with kRefused if the blast radius exceeds [limits]. The message names the limit and how to raise it.
Status check_limits(const PlanInput& input, const BlastRadius& blast);

}  // namespace zq
