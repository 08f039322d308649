// Computes an experiment's blast radius, including lost quorums.
#pragma once

#include <vector>

#include "controller/plan/fault_demands.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Needs the plan's groups, addresses, phases, faults, processes, partitions and voters, but no fault schedule.
Result<BlastRadius> measure_blast(const PlanInput& input, const Plan& plan, const std::vector<ResolvedFault>& faults,
                                  const FaultDemands& demands);

}  // namespace zq
