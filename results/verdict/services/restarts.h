// Decides whether the instances that a run has restarted serve again. The other instances may serve all clients, so
// this needs the sampled connections.
#pragma once

#include "results/verdict/services/service_verdict.h"

namespace zq {

// Returns the check "NAME.restarted" for each restart, where NAME is its system or else its node. Until the faults
// end, the instance must listen on its ports again, and take half of its traffic back from the other instances. A miss
// is refuted only if the instance has tried the lost zone. docs/zone-faults.md has all cases.
[[nodiscard]] std::vector<Check> check_restarts(const RecordedRun& recorded);

}  // namespace zq
