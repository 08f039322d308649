// Loses each message between a store and its clients in turn, with one journey for each. The run then reads the writes
// back as after any fault.
#pragma once

#include "controller/plan/plan.h"
#include "controller/run/context.h"

namespace zq {

class Watch;

// Does nothing for an experiment without [cuts]. Otherwise it stops the clients' usual requests, and records each cut.
// Errors are those of Watch::wait(), and kInput if the cluster allows no cuts.
Status cut_messages(const RunContext& run, Watch& watch, const Plan& plan);

}  // namespace zq
