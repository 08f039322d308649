// Reads events from iCalendar files (RFC 5545), such as exported release and holiday calendars.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/gameday/local_clock.h"

namespace zq {

struct CalendarEvent {
  std::chrono::sys_seconds begin, end;
  std::string title;  // may be empty
};

// Returns the events between `from` and `to`, including recurrences and excluding cancelled ones, sorted by start.
// Overlapping events are merged into the first. Times without a zone use the calendar's X-WR-TIMEZONE, else `clock`.
// Fails with kInput for an invalid file, an unsupported property or component that may affect times, or a recent or
// future event of zero length.
Result<std::vector<CalendarEvent>> read_calendar(const std::string& path, const LocalClock& clock,
                                                 std::chrono::sys_seconds from, std::chrono::sys_seconds to);

}  // namespace zq
