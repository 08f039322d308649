// Applies the placement model of `zonequake check` to the zones that a run is about to partition.
#pragma once

#include "controller/run/context.h"

namespace zq {

// Sets the variable `predicted_waiting`, if an expectation uses it, to the number of instances that will find no
// capacity once the partitioned zones are lost. Fails with kUnavailable if the scheduler's facts are incomplete, or
// like Platform::add_facts().
Status predict_waiting(const RunContext& run, const Plan& plan);

}  // namespace zq
