// Stores and reads what the clients of a run's services saw.
#pragma once

#include <span>
#include <vector>

#include "results/records/requests.h"
#include "results/store/store.h"

namespace zq {

// Adds all of the records, or none.
Status put_requests(Store& store, RunId run, std::span<const RequestInterval> intervals,
                    std::span<const FailedRequest> failures, std::span<const ServiceWrite> writes = {});
// Returns the intervals of all services, ordered by time.
Result<std::vector<RequestInterval>> recorded_requests(const Store& store, RunId run);
// Returns the examples in the order in which they were added.
Result<std::vector<FailedRequest>> recorded_failed_requests(const Store& store, RunId run);
// Returns the writes of all services, ordered by time.
Result<std::vector<ServiceWrite>> recorded_service_writes(const Store& store, RunId run);

}  // namespace zq
