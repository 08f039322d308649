// The rules that make the instances of a workload a suspect, from what their scheduler reported.
#pragma once

#include "results/traffic/failure_scene.h"

namespace zq {

// Finds that the fault took all instances of what failed.
[[nodiscard]] std::optional<Suspect> lost_instances(const FailureScene& scene);
// Finds surviving instances that failed probes or restarted: its own, or else those of the nearest dependency.
[[nodiscard]] std::optional<Suspect> failing_instances(const FailureScene& scene, const RecordedInstances& records);
// Finds new instances that were not created or placed or, if the scene `lacks_instances`, had any other trouble.
// Of a polled scheduler's states, it returns one for each kind of trouble, with the longest first.
[[nodiscard]] std::vector<Suspect> missing_replacements(const FailureScene& scene, const RecordedRun& recorded);

}  // namespace zq
