// Removes the test writes of services after an early end, and reports those that stay.
#pragma once

#include "controller/run/watch.h"

namespace zq {

// Makes the clients stop, and begin to remove their writes. It does not block. Call it only after the heal.
void abandon_writes(const RunContext& run);

// Calls abandon_writes(), and waits while the removal makes progress, or until repeated_stop(). Adds the finding
// kKeysLeft for each service whose writes stay.
void remove_abandoned_writes(const RunContext& run, Watch& watch, const Plan& plan);

// After a read-back, adds that finding for each service that should have removed all its writes.
void report_unremoved_writes(const RunContext& run, const Plan& plan);

}  // namespace zq
