// Checks outages, latency, elections and the recovery against what the faults made unavoidable.
//
// A node has a quorum while it runs and has working links to a majority of the system's voters, itself included. To
// demand no more than a sound system can do, any fault on a link counts as breaking it in both directions, and each
// fault counts until the system's bound for rejoining has passed after its heal.
#pragma once

#include "results/verdict/invariants/evaluation.h"

namespace zq::invariants {

void check_availability(Evaluation& run, const RecordedSystem& system);

}  // namespace zq::invariants
