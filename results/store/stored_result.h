// Stores the result of a run as one JSON document.
#pragma once

#include "results/store/store.h"
#include "results/verdict/run_result.h"

namespace zq {

// Replaces the run's result.
Status put_result(Store& store, RunId run, RunResult result);

// Returns nothing if the run has no result, or one that this version cannot read. A member that was added since the
// result was stored has its default value.
Result<std::optional<RunResult>> stored_result(const Store& store, RunId run);

}  // namespace zq
