// Evaluates a game day's [[allowed]] and [[blocked]] windows in its time zone.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "experiments/format/gameday/gameday.h"

namespace zq {

struct WindowAnswer {
  bool open = false;
  std::string why;  // such as "blocked: holidays until 6 January"
  // When `open` next changes. Empty if that is not within ten years, which is treated as never.
  std::optional<std::chrono::sys_seconds> changes;
};

// Returns the wall-clock time, rounded down to a whole second.
[[nodiscard]] std::chrono::sys_seconds this_second();

// Returns whether the game day may run from `now` for `lasts`; a window that closes sooner counts as closed. Windows
// follow local time, so they include a repeated hour twice and a skipped hour not at all. Fails with kInput for an
// unknown time zone or an unreadable calendar.
[[nodiscard]] Result<WindowAnswer> may_run(const GameDay& day, std::chrono::sys_seconds now, Nanos lasts = {});

// Formats an instant as "Tue 5 January 2027, 10:00 CET" in the game day's time zone, or in UTC if that is unknown.
[[nodiscard]] std::string local_time(const GameDay& day, std::chrono::sys_seconds at);

// Fails with kInput if the game day can never run from `now` on, or if may_run() fails.
[[nodiscard]] Status check_windows(const GameDay& day, std::chrono::sys_seconds now = this_second());

}  // namespace zq
