// Stores and reads who talked to whom during a run.
#pragma once

#include <map>

#include "results/records/connections.h"
#include "results/store/store.h"

namespace zq {

// Adds all of the records, or none.
Status put_connections(Store& store, RunId run, const RecordedConnections& connections);
// Returns the records in the order in which they were added.
Result<RecordedConnections> recorded_connections(const Store& store, RunId run);

// An agent that cannot see a pod's processes, as with the chart's defaults, names it after its address. Replaces those
// names with the `owners`, whose keys are addresses.
void name_containers(const std::map<std::string, std::string>& owners, RecordedConnections& connections);

}  // namespace zq
