// Events of iCalendar files (RFC 5545), as calendars of releases and holidays are exported.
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

// What takes place between two instants, repetitions included: by its begin, and nothing at the same time, since of
// events that overlap the first lasts until the end of all. Days and times without a zone are in the calendar's
// X-WR-TIMEZONE, or else on `clock`. Cancelled events are left out. kInput: not such a file, a property or component
// that is not understood and may concern times, or an event that takes no time and is not long past.
Result<std::vector<CalendarEvent>> read_calendar(const std::string& path, const LocalClock& clock,
                                                 std::chrono::sys_seconds from,
                                                 std::chrono::sys_seconds to);

}  // namespace zq
