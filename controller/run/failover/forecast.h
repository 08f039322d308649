// Finds out how long a service would really take to recover from a failover that it has failed.
//
// Short timers from the start would hide the flaw. So the verdict has the stock timers, and only afterwards do they
// expire early: first those of connects, then those of sent data, and last those of keepalives.
#pragma once

#include <span>
#include <vector>

#include "controller/plan/plan.h"
#include "controller/run/context.h"
#include "controller/run/failover/imitation.h"

namespace zq {

class Watch;

// Returns a forecast for each service that has missed its objective since the heal, and still fails. `start` is T.
// Fails like Watch::wait().
Result<std::vector<RecoveryForecast>> forecast_recovery(const RunContext& run, Watch& watch, const Plan& plan,
                                                        MonoTime start, std::span<StoreImitation* const> stores);

}  // namespace zq
