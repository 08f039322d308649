// Stores the ScopeFacts of a run as one JSON document.
#pragma once

#include "results/records/scope.h"
#include "results/store/store.h"

namespace zq {

// Replaces the run's facts.
Status put_scope(Store& store, RunId run, ScopeFacts facts);

// Returns nothing if the run has none, because it ended early or is from an older version, or if they are damaged.
Result<std::optional<ScopeFacts>> stored_scope(const Store& store, RunId run);

}  // namespace zq
