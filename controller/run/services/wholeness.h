// Prolongs a recovery while programs are still coming back, so that a slow start is not taken for damage.
#pragma once

#include "controller/run/failover/failovers.h"
#include "controller/run/fault.h"

namespace zq {

// Waits while find_lasting_damage() finds any, up to kTimeToComeBack after the heal. It does not wait once the run is
// certain to fail. Ends the sampling of the connections.
Status await_whole_service(const RunContext& run, Watch& watch, const Preparation& preparation, FaultInForce& fault,
                           Failovers& failovers);

}  // namespace zq
