// Stores the FailoverRecords of a run as one JSON document.
#pragma once

#include <vector>

#include "results/records/failover.h"
#include "results/store/store.h"

namespace zq {

Status put_failovers(Store& store, RunId run, std::vector<FailoverRecord> records);

// Returns none if the run had no failover, if it ended early, or if they are damaged.
Result<std::vector<FailoverRecord>> stored_failovers(const Store& store, RunId run);

}  // namespace zq
