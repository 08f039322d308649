// Reads the offsets of the machine's clocks from CLOCK_MONOTONIC and a thread's CPU time, and helps to wait.
#pragma once

#include <ctime>
#include <stop_token>

#include "agent/base/clock_reading.h"
#include "agent/base/time.h"

namespace zq {

// Returns `clock` minus CLOCK_MONOTONIC.
[[nodiscard]] Nanos ahead_of_mono(clockid_t clock);

[[nodiscard]] ClockReading read_clocks();

// Returns the CPU time that the calling thread has used.
[[nodiscard]] Nanos thread_cpu_time();

// Returns the milliseconds until the deadline, for poll(), or 0 if it has passed. It rounds up, because waking too
// early would cause a busy loop.
[[nodiscard]] int poll_timeout(MonoTime deadline);

// Sleeps for `time`. Returns false, and at once, if a stop is requested.
bool sleep_unless_stopped(Nanos time, const std::stop_token& stop);

}  // namespace zq
