#include "controller/run/failover/forecast.h"

#include <array>

#include "controller/run/services/service_progress.h"
#include "controller/run/watch.h"

namespace zq {
namespace {

// Linux gives a connect about 2 minutes, sent data 15, and an idle connection with keepalive over 2 hours.
constexpr std::array<Nanos, 3> kHorizons{std::chrono::minutes(5), std::chrono::minutes(30), Nanos::max()};
// For a program to connect again, and to work off the requests that have queued up meanwhile.
constexpr Nanos kTimeToReact = std::chrono::seconds(30);
constexpr Nanos kExpiryEach = std::chrono::milliseconds(250);
constexpr Nanos kServedFor = std::chrono::seconds(1);

class Forecaster {
 public:
  Forecaster(const RunContext& run, Watch& watch, std::span<StoreImitation* const> stores, MonoTime healed)
      : run_(run), watch_(watch), stores_(stores), healed_(healed) {}

  Result<std::vector<RecoveryForecast>> forecast(std::vector<const PlannedService*> failing) && {
    failing_ = std::move(failing);
    for (const Nanos horizon : kHorizons) {
      ZQ_RETURN_IF_ERROR(try_horizon(horizon));
      earlier_horizon_ = horizon;
    }
    // A program whose requests time out may still be working off its queue, so only one that answers needs a restart.
    for (const PlannedService* const service : failing_) {
      const std::optional<FailedRequest>& last = run_.hub.clients().recent(service->name).last_failure;
      const bool may_be_behind = first_relief_ && last && last->cause == FailureCause::kTimeout;
      forecasts_.push_back({service->name, may_be_behind ? first_relief_ : std::nullopt, may_be_behind});
    }
    return std::move(forecasts_);
  }

 private:
  Result<std::optional<Nanos>> expire(Nanos horizon) {
    std::optional<Nanos> longest;
    for (StoreImitation* const store : stores_) {
      ZQ_TRY(const std::optional<Nanos> left, store->expire_timers(horizon));
      longest = std::max(longest, left);
    }
    return longest;
  }

  // A program may go on to its next dead connection, so the timers expire again and again.
  Status try_horizon(Nanos horizon) {
    if (failing_.empty()) return {};
    ZQ_TRY(const std::optional<Nanos> first, expire(horizon));
    if (first <= earlier_horizon_) return {};
    const MonoTime began = run_.clock.now();
    RecoveryForecast forecast{.service = {}, .after = began - healed_ + *first};
    if (!first_relief_) first_relief_ = forecast.after;
    while (!failing_.empty() && run_.clock.now() < began + kTimeToReact + longest_timeout()) {
      ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + kExpiryEach, {}));
      std::erase_if(failing_, [&](const PlannedService* service) {
        if (!has_served_for(run_, *service, kServedFor)) return false;
        forecasts_.emplace_back(forecast).service = service->name;
        return true;
      });
      ZQ_TRY(const std::optional<Nanos> further, expire(horizon));
      forecast.is_minimum |= further > earlier_horizon_;
    }
    return {};
  }

  // The report on a time comes only once its slowest request has ended.
  [[nodiscard]] Nanos longest_timeout() const {
    Nanos longest{};
    for (const PlannedService* const service : failing_) longest = std::max(longest, service->objective.timeout);
    return longest;
  }

  const RunContext& run_;
  Watch& watch_;
  const std::span<StoreImitation* const> stores_;
  const MonoTime healed_;
  std::vector<const PlannedService*> failing_;
  std::optional<Nanos> earlier_horizon_;
  std::optional<Nanos> first_relief_;  // when the first timers would have expired
  std::vector<RecoveryForecast> forecasts_;
};

}  // namespace

Result<std::vector<RecoveryForecast>> forecast_recovery(const RunContext& run, Watch& watch, const Plan& plan,
                                                        MonoTime start, std::span<StoreImitation* const> stores) {
  const MonoTime healed = start + plan.phases.back().from;
  std::vector<const PlannedService*> failing;
  for (const PlannedService& service : plan.services) {
    if (outcome_since_heal(run, service, healed) != ObjectiveOutcome::kMissed ||
        has_served_for(run, service, kServedFor))
      continue;
    failing.push_back(&service);
    run.listener.step(fmt::format("finding out how long {} would take to recover", service.name));
  }
  return Forecaster(run, watch, stores, healed).forecast(std::move(failing));
}

}  // namespace zq
