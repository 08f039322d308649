// Decides whether a service is whole again after the heal. Its requests may succeed although it has no spare instance
// left.
#pragma once

#include <vector>

#include "results/records/check.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// Returns the check "NODE.whole" for each node that find_lasting_damage() names, or else "cluster.whole". A crash
// refutes it at once, and other damage once the run has waited for kTimeToComeBack.
[[nodiscard]] std::vector<Check> check_wholeness(const RecordedRun& recorded);

}  // namespace zq
