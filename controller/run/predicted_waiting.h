// Applies the placement model of `zonequake check` to the zones that a run is about to partition.
#pragma once

#include "controller/run/context.h"

namespace zq {

// Sets the variables kPredictedWaiting and kPredictedReplacements for the loss of the partitioned zones, if a condition
// uses one. Fails with kUnavailable if the scheduler's facts are incomplete, or
// like Platform::add_facts().
Status predict_waiting(const RunContext& run, const Plan& plan);

}  // namespace zq
