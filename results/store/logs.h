// Stores and reads what the logs said during a run.
#pragma once

#include "results/records/logs.h"
#include "results/store/store.h"

namespace zq {

// Adds all of the records, or none.
Status put_logs(Store& store, RunId run, const RecordedLogs& logs);
// Returns the records in the order in which they were added.
Result<RecordedLogs> recorded_logs(const Store& store, RunId run);
// Makes every later read through this object find no logs and no responses to clients. The file stays unchanged.
Status hide_logs(Store& store);

}  // namespace zq
