// A run's inventory lists what it had recorded when it ended: the series and the samples of each signal, the rows of
// each table, and the values of its plan. Without it, a lost series would look like one that never existed.
#pragma once

#include "results/store/store.h"

namespace zq {

// Counts the run's data, and stores the result with the run.
Status take_inventory(Store& store, RunId run);
// Returns the parts that have shrunk since, such as "series of process.up". Runs of older versions have none.
Result<std::vector<std::string>> missing_data(const Store& store, RunId run);

// Returns the tables that have a column `run`, so those of later migrations too. SQLite exceptions propagate.
[[nodiscard]] std::vector<std::string> tables_of_runs(SQLite::Database& database);

}  // namespace zq
