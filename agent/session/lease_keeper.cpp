#include "agent/session/lease_keeper.h"

#include <algorithm>

#include "agent/os/clocks.h"
#include "agent/os/realtime.h"

namespace zq {

Nanos LeaseSettings::silence(MonoTime now, MonoTime last_beat) const {
  return now - std::max(last_beat, std::min(now, disconnected_until.value_or(last_beat)));
}

std::optional<Nanos> LeaseSettings::renewal(MonoTime now, MonoTime last_beat, MonoTime held_until) const {
  if (silence(now, last_beat) > orphan) return std::nullopt;
  if (!disconnected_until) return lease;
  // Do not renew a lease that already lasts until the disconnection ends: a late renewal would find it expired.
  if (now >= *disconnected_until || held_until >= *disconnected_until) return std::nullopt;
  return std::min<Nanos>(lease, *disconnected_until - now);
}

MonoTime LeaseSettings::processes_until(MonoTime held_until) const {
  return disconnected_until && held_until >= *disconnected_until ? held_until + lease : held_until;
}

Result<std::unique_ptr<LeaseKeeper>> LeaseKeeper::start(Gate& gate, Nanos lease, Nanos orphan, RenewalCallback renewed,
                                                        bool idle) {
  std::unique_ptr<LeaseKeeper> keeper(new LeaseKeeper(gate, lease, orphan, std::move(renewed)));
  if (idle) keeper->idle_until_ = MonoTime::max();
  ZQ_RETURN_IF_ERROR(keeper->renew(lease));
  keeper->thread_ = Thread([self = keeper.get()](const std::stop_token& stop) { self->run(stop); });
  return keeper;
}

LeaseKeeper::LeaseKeeper(Gate& gate, Nanos lease, Nanos orphan, RenewalCallback renewed)
    : gate_(gate), lease_(lease), orphan_(orphan), renewed_(std::move(renewed)), last_beat_(mono_now()) {}

LeaseKeeper::~LeaseKeeper() { stop(); }

Status LeaseKeeper::tighten() {
  MonoTime idle = MonoTime::max();
  return idle_until_.compare_exchange_strong(idle, mono_now()) ? renew(lease_) : Status{};
}

void LeaseKeeper::beat(MonoTime at) {
  MonoTime known = last_beat_;
  while (known < at && !last_beat_.compare_exchange_weak(known, at)) {
  }
}

void LeaseKeeper::stop() {
  thread_.request_stop();
  if (thread_.joinable()) thread_.join();
  held_until_ = MonoTime{};
}

std::optional<std::string> LeaseKeeper::failure() const {
  const MutexLock lock(mutex_);
  return failure_;
}

LeaseSettings LeaseKeeper::settings() const {
  const MonoTime until = disconnected_until_;
  return {.lease = lease_,
          .orphan = orphan_,
          .disconnected_until = until == MonoTime{} ? std::nullopt : std::optional(until)};
}

Status LeaseKeeper::renew(Nanos length) {
  const MutexLock one_at_a_time(renewing_);
  const MonoTime before = mono_now();
  const MonoTime held_until = held_until_;
  const bool is_idle = idle_until_.load() == MonoTime::max();
  ZQ_TRY(const bool renewed, gate_.renew_lease(is_idle ? length + orphan_ : length));
  if (!renewed) {
    const Nanos late = before - held_until;
    return fail(ErrorCode::kRefused,
                "lease lapsed: the agent could not renew the lease that keeps faults active for {} ({} past its "
                "expiry); the agent was "
                "stopped, or the machine was too busy to run it",
                format_duration(lease_ + late), format_duration(std::max(late, Nanos{})));
  }
  held_until_ = before + length;
  if (renewed_) renewed_(settings().processes_until(held_until_));
  return {};
}

void LeaseKeeper::run(const std::stop_token& stop) {
  // Real-time priority keeps renewals punctual on a busy machine. Without it, faults are just more likely to end early.
  (void)run_in_real_time(Urgency::kLease);
  const Nanos period = std::min<Nanos>(std::chrono::seconds(1), lease_ / 3);
  while (true) {
    const MonoTime due = mono_now() + period;
    if (!sleep_unless_stopped(period, stop)) return;
    const Nanos late = mono_now() - std::max(due, idle_until_.load());
    const LeaseSettings settings = this->settings();
    const auto length = settings.renewal(mono_now(), last_beat_, held_until_);
    if (!length) {
      // The controller may have disconnected after the last renewal, so update the deadline of process faults.
      if (renewed_ && settings.disconnected_until) renewed_(settings.processes_until(held_until_));
      continue;
    }
    if (auto renewed = renew(*length); !renewed) {
      held_until_ = MonoTime{};
      const MutexLock lock(mutex_);
      failure_ = std::move(renewed).error().message;
      return;
    }
    longest_stall_ = std::max(longest_stall_.load(), late);
  }
}

}  // namespace zq
