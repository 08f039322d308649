// Ends the faults of a plan early. These functions do no I/O.
#pragma once

#include "agent/base/time.h"
#include "controller/plan/plan.h"

namespace zq {

// All times are relative to the start of the first fault phase.

// Returns whether the last fault phase can end early: all its faults have begun, and the remaining network faults are
// full partitions or failovers. Impairments, flapping faults and faults with a narrow scope need their whole duration
// to be verified. `with_impairments` gives up some of that precision, to spare a service that has already failed.
[[nodiscard]] bool can_end_early(const Plan& plan, Nanos now, bool with_impairments = false);

// Ends the last fault phase and its faults at `end`. The recovery phase starts then and keeps its length.
void end_faults_at(Plan& plan, Nanos end);

}  // namespace zq
