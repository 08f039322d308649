// Checks that no server exited unless a fault had ended it.
//
// A server that a fault has ended may need several attempts to start. The fault therefore excuses its exits until it
// serves again, but at most until the system's time to rejoin has passed after the heal.
#pragma once

#include "results/verdict/invariants/evaluation.h"

namespace zq::invariants {

void check_crashes(Evaluation& run, const RecordedSystem& system);

}  // namespace zq::invariants
