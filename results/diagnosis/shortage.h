// Finds the failed expectations that a lack of instances could explain.
#pragma once

#include "results/traffic/failure_scene.h"

namespace zq {

struct Check;

// Returns a scene without links for each canary with recorded instances of which the refuted expectation demands its
// `replicas`, or a length of the queue. The scenes last from the failure to the end of that phase.
[[nodiscard]] std::vector<FailureScene> shortage_scenes(const RecordedRun& recorded, const Check& refuted);

}  // namespace zq
