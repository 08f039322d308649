// Checks what an experiment expects, and what its systems promise.
#pragma once

#include "experiments/format/experiment/experiment.h"
#include "results/records/check.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/run_result.h"

namespace zq {

// Returns a check for each expectation that applies to the run.
[[nodiscard]] std::vector<Check> check_expectations(const RecordedRun& recorded, const Experiment& experiment,
                                                    std::span<const KnownDeviation> deviations);

// Returns a check for each invariant that the experiment names, or that its clients should have decided. Those whose
// violation fails any run are added unless it `has_failed` anyway, often for the same fact: reports list all
// violations.
[[nodiscard]] std::vector<Check> check_promises(const RecordedRun& recorded, const Experiment& experiment,
                                                const Invariants& found, bool has_failed);

}  // namespace zq
