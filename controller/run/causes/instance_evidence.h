// Stores what all schedulers of the cluster reported about their instances.
//
// This folder collects the evidence that explains a failure: connections, logs and the state of instances.
#pragma once

#include "controller/plan/plan.h"
#include "controller/run/context.h"

namespace zq {

// Call it after disarming. The faults of `plan` began at `fault_at`, and none was in force after `healed_at`.
void record_instances(const RunContext& run, const Plan& plan, const PlatformWatches& platforms, MonoTime fault_at,
                      MonoTime healed_at);

}  // namespace zq
