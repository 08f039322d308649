#include "agent/os/clocks.h"

#include <algorithm>
#include <condition_variable>
#include <limits>

#include "agent/base/mutex.h"

namespace zq {
namespace {

Nanos read_clock(clockid_t clock) {
  timespec now{};
  (void)::clock_gettime(clock, &now);
  return std::chrono::seconds(now.tv_sec) + Nanos{now.tv_nsec};
}

}  // namespace

Nanos ahead_of_mono(clockid_t clock) {
  // Preemption between reading the two clocks would distort their offset, so retry and keep the closest readings.
  constexpr Nanos kClose{2'000};
  Nanos best{};
  Nanos narrowest = Nanos::max();
  for (int attempt = 0; attempt < 5 && narrowest > kClose; ++attempt) {
    const Nanos before = read_clock(CLOCK_MONOTONIC);
    const Nanos other = read_clock(clock);
    const Nanos between = read_clock(CLOCK_MONOTONIC) - before;
    if (between >= narrowest) continue;
    narrowest = between;
    best = other - before - between / 2;
  }
  return best;
}

ClockReading read_clocks() {
  return {.wall = ahead_of_mono(CLOCK_REALTIME), .suspended = ahead_of_mono(CLOCK_BOOTTIME)};
}

Nanos thread_cpu_time() { return read_clock(CLOCK_THREAD_CPUTIME_ID); }

int poll_timeout(MonoTime deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - mono_now()).count();
  return static_cast<int>(std::clamp<std::int64_t>(left, 0, std::numeric_limits<int>::max()));
}

bool sleep_unless_stopped(Nanos time, const std::stop_token& stop) {
  Mutex mutex;
  MutexLock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, time, [] { return false; });
  return !stop.stop_requested();
}

}  // namespace zq
