// What an imitated failover adds to the suspects of the links: its record says which server was the old one.
#pragma once

#include <vector>

#include "results/diagnosis/diagnosis.h"
#include "results/traffic/failure_scene.h"

namespace zq {

// Puts the programs first whose writes an old primary refused during the failure, and tells the old address of a moved
// name from a lost one.
[[nodiscard]] std::vector<Suspect> with_failover_suspects(const FailureScene& scene, const RecordedRun& recorded,
                                                          std::vector<Suspect> suspects);

}  // namespace zq
