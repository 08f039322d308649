// Checks the invariants about app instances, health checks, members and leaders.
#pragma once

#include "results/verdict/invariants/evaluation.h"

namespace zq::invariants {

void check_signals(Evaluation& run);

}  // namespace zq::invariants
