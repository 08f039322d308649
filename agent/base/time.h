// Durations and points in time. Code uses these types; raw integers appear only in protobuf, BPF and SQLite, where
// their names end in the unit: `from_ns`, `interval_ms`.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

using Nanos = std::chrono::nanoseconds;

// A time on CLOCK_MONOTONIC, which both bpf_ktime_get_ns() and libstdc++'s steady_clock read in nanoseconds, so kernel
// and user-space timestamps are comparable.
using MonoTime = std::chrono::time_point<std::chrono::steady_clock, Nanos>;

[[nodiscard]] inline MonoTime mono_now() { return std::chrono::steady_clock::now(); }
[[nodiscard]] inline std::int64_t to_ns(MonoTime time) { return time.time_since_epoch().count(); }
[[nodiscard]] inline MonoTime mono_from_ns(std::int64_t ns) { return MonoTime{Nanos{ns}}; }

// Returns CLOCK_REALTIME in nanoseconds since 1970. Use it for display and records, never to measure durations.
[[nodiscard]] std::int64_t wall_now_ns();
// Formats a wall-clock time, for example "2026-11-24T22:30:31.123Z".
[[nodiscard]] std::string format_wall(std::int64_t wall_ns);

// Parses "250us", "10ms", "1.5s", "2m", "1h", "1m30s" or "1 min 30 s". A unit is required, and negative values are
// rejected.
[[nodiscard]] Result<Nanos> parse_duration(std::string_view text);
// Formats a duration with at most three decimals, for example "1.5s", "250ms" or "2m05s".
[[nodiscard]] std::string format_duration(Nanos duration);

[[nodiscard]] inline double to_seconds(Nanos duration) { return std::chrono::duration<double>(duration).count(); }
[[nodiscard]] inline double to_milliseconds(Nanos duration) { return to_seconds(duration) * 1e3; }
[[nodiscard]] inline Nanos from_seconds(double seconds) {
  return std::chrono::duration_cast<Nanos>(std::chrono::duration<double>(seconds));
}

}  // namespace zq
