// Rejects expectations that cannot be refuted, since they would pass whatever the cluster does.
#pragma once

#include <span>

#include "controller/plan/plan.h"

namespace zq {

// Fails with kInput for the first expectation whose `for` or `tolerate` covers a whole phase, or that uses a service
// or signal that is too slow to detect a failure in it. It reads only the names and times of `phases`.
Status check_refutable(const Experiment& experiment, std::span<const PlannedPhase> phases, const Cluster& cluster);

}  // namespace zq
