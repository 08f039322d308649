// Renders the result of a game day as text, as JSON and as a notification.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "controller/gameday/notice.h"
#include "results/report/run_summary.h"
#include "results/report/table.h"
#include "results/store/game_days.h"
#include "results/store/store.h"

namespace zq {

// An instant, formatted in the game day's time zone.
struct LocalMoment {
  std::string whole;        // "Tue 5 January 2027, 10:00 CET"
  std::string date;         // "Tue 5 January 2027"
  std::string time;         // "10:00"
  std::string zone;         // "CET"
  std::string month, year;  // "Jan", "2027"
};
[[nodiscard]] LocalMoment local_moment(const std::string& timezone, std::int64_t wall_ns);

// Describes how the game day ended: "completed", "completed with 1 of 3 invalid", "not run" if it was blocked before
// any experiment, "invalid" if no experiment was valid, and so on.
[[nodiscard]] std::string describe_end(const GameDayRecord& day);

// Renders how the game day ended, followed by its timeline.
[[nodiscard]] std::string render_game_day(const Store& store, const GameDayRecord& day, std::size_t width, bool color);

// Returns the commands that the user may want to run next.
[[nodiscard]] std::string next_steps(const GameDayRecord& day, const Invocation& invocation, std::size_t width);

// Returns JSON: {title, path, cluster, timezone, started, started_local, ended, end, invalid: how many, reason,
//    experiments: [{name, title, caveat, hypothesis, began, ended, verdict, reason, run, refuted: [text],
//                   known_deviations: [text]}],
//    events: [{at, at_local, text}]}
//
// Timestamps are in UTC, except in keys that end in _local. Missing values are null.
[[nodiscard]] nlohmann::json game_day_json(const Store& store, const GameDayRecord& day);

// Builds the notification for a finished game day. `more` is a line that says where to find the details.
[[nodiscard]] Outcome outcome_of(const Store& store, const GameDayRecord& day, const std::string& more);

}  // namespace zq
