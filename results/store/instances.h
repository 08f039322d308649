// Stores and reads what a scheduler reported about its instances.
#pragma once

#include "results/records/instances.h"
#include "results/store/store.h"

namespace zq {

// Adds all of the records, or none. Call it once for a run, as events refer to instances by their positions.
Status put_instances(Store& store, RunId run, const RecordedInstances& instances);
// Returns the records in the order in which they were added, without events whose instance is missing.
Result<RecordedInstances> recorded_instances(const Store& store, RunId run);

}  // namespace zq
