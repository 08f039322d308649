// Collects what happened during a failure, without any guess about its cause.
#pragma once

#include "results/diagnosis/diagnosis.h"
#include "results/traffic/failure_scene.h"

namespace zq {

// Returns the first failed request, the exits of surviving instances, and the new leaders of the suspects' servers.
[[nodiscard]] std::vector<Happening> story_of(const RecordedRun& recorded, const FailureScene& scene,
                                              const Diagnosis& diagnosis);

}  // namespace zq
