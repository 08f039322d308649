// Reads pods, their events and their logs from the Kubernetes API. The main thread makes no request during a fault, and
// no error can fail the run: it is recorded like that of a log.
#pragma once

#include "controller/run/context.h"

namespace zq {

// Lists the pods on another thread, for which the result's destructor waits. That later records the logs, unless the
// user has stopped the run. Returns null if the cluster has neither a service nor an app of the user.
[[nodiscard]] std::unique_ptr<PlatformWatch> watch_pods(const RunContext& run);

}  // namespace zq
