#include "results/store/requests.h"

#include "results/store/record_sql.h"

namespace zq {

Status put_requests(Store& store, RunId run, std::span<const RequestInterval> intervals,
                    std::span<const FailedRequest> failures, std::span<const ServiceWrite> writes) {
  return insert_atomically("cannot write the requests", store.database(), run, intervals, failures, writes);
}

Result<std::vector<RequestInterval>> recorded_requests(const Store& store, RunId run) {
  return guarded("cannot read the requests", [&] { return read_records<RequestInterval>(store.database(), run); });
}

Result<std::vector<FailedRequest>> recorded_failed_requests(const Store& store, RunId run) {
  return guarded("cannot read the failed requests", [&] { return read_records<FailedRequest>(store.database(), run); });
}

Result<std::vector<ServiceWrite>> recorded_service_writes(const Store& store, RunId run) {
  return guarded("cannot read the writes", [&] { return read_records<ServiceWrite>(store.database(), run); });
}

}  // namespace zq
