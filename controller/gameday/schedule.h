// Computes the start times of a game day's `schedule`. Uses systemd-analyze, so that they match systemd's.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "experiments/format/gameday/gameday.h"

namespace zq {

// Returns the value for the timer's OnCalendar=, such as "Tue 10:00 Europe/Berlin". Fails with kInput if the time zone
// is unknown or `schedule` contains one.
Result<std::string> calendar_expression(const GameDay& day);

// Returns up to `count` starts after `after`. Fails with kInput if `schedule` is invalid, and with kUnavailable if
// systemd-analyze is missing.
Result<std::vector<std::chrono::sys_seconds>> next_starts(const GameDay& day, std::chrono::sys_seconds after,
                                                          std::size_t count);

// Fails with kNotFound if there is no future start, and with kInput if the windows block all of them. `lasts` is the
// duration of the first experiment (see may_run()).
Status check_schedule(const GameDay& day, std::chrono::sys_seconds now, Nanos lasts = {});

// Describes the next starts and how windows and clock changes affect them. `lengths` has the duration of each
// experiment, in order. Lines are not wrapped.
Result<std::string> describe_starts(const GameDay& day, std::chrono::sys_seconds now,
                                    const std::vector<Nanos>& lengths = {});

}  // namespace zq
