// Decides whether the instances that a run has restarted serve again. The other instances may serve all clients, so
// this needs the sampled connections.
#pragma once

#include "results/verdict/services/service_verdict.h"

namespace zq {

inline constexpr std::string_view kRestartedSuffix = ".restarted";

// Returns the verdict "NAME.restarted" for each restart, where NAME is its system or else its node. Until the faults
// end, the instance must listen on its ports again, and have a quarter of its traffic from before the restart. It is
// undecided if it listens but gets no traffic after the heal either, because its callers may just stay elsewhere, or if
// its traffic has not relieved the other instances. For an instance that had no traffic, listening is enough, provided
// that another one had some.
[[nodiscard]] std::vector<ServiceVerdict> restart_verdicts(const RecordedRun& recorded);

}  // namespace zq
