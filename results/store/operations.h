// Stores and reads the history of a run.
#pragma once

#include "agent/base/operation.h"
#include "results/store/store.h"

namespace zq {

// Inserts the operations. One that was stored while in progress is replaced.
Status put_operations(Store& store, RunId run, std::span<const Operation> operations);
// Returns the operations of each client in order.
Result<std::vector<Operation>> recorded_operations(const Store& store, RunId run);

}  // namespace zq
