// Measures whether the rate limits of a fault hold, for `[verify] throughput`.
#pragma once

#include <vector>

#include "controller/run/watch.h"
#include "controller/verify/throughput.h"

namespace zq {

// Returns the rate-limited pairs of node groups to measure. Empty unless the experiment verifies throughput.
// `reference` has the path counters of the baseline.
[[nodiscard]] std::vector<CappedBoundary> boundaries_to_measure(const RunContext& run, const Plan& plan,
                                                                const MeasureWindow& window,
                                                                const PathSnapshot& reference);

// Measures the pairs in turn, and records the results. Those that do not fit into the window get a finding. `fault_at`
// is the start of the first fault. Errors are those of Watch::wait().
Status verify_throughput(const RunContext& run, Watch& watch, const Plan& plan, MonoTime fault_at,
                         const MeasureWindow& window, const std::vector<CappedBoundary>& boundaries,
                         const Watch::Progress& progress);

}  // namespace zq
