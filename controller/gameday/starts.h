// Decides whether a start by the systemd timer runs the game day.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "experiments/format/gameday/gameday.h"
#include "results/store/game_day_starts.h"

namespace zq {

// Returns the record of a game day that started but has no recorded end, or null. A timer reinstall does not end it.
[[nodiscard]] const StartRecord* open_start(const std::vector<StartRecord>& before);

// Decides the result of a timer activation at `now` (kStarted, kSkipped or kPutOff), without recording it. systemd also
// activates the service for starts missed while the machine was off; comparing with the schedule detects those. A start
// outside the windows is postponed if the file has missed = "run"; otherwise `gameday run` records it as blocked.
// `lasts` is the first experiment's duration. Fails with kRefused if no start is due, else like next_starts() and
// may_run().
Result<StartRecord> decide_start(const GameDay& day, const std::string& path, const std::vector<StartRecord>& before,
                                 std::chrono::sys_seconds now, Nanos lasts = {});

}  // namespace zq
