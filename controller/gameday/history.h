// The history of a game day file: each experiment's verdicts, changes and lessons, and whether it is overdue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "results/store/game_days.h"
#include "results/store/store.h"

namespace zq {

// The result of one experiment on one game day.
struct Trial {
  std::int64_t at_wall_ns = 0;
  RunVerdict verdict = RunVerdict::kInvalid;
  std::optional<RunId> run;  // empty if the run was pruned
  std::string reason = {};   // RunRecord::reason
};

struct ExperimentHistory {
  std::string name;      // as written in the game day file
  std::size_t turn = 0;  // number of earlier entries with the same name in the file
  std::string title, caveat;
  std::vector<Trial> trials;                    // oldest first
  std::optional<std::int64_t> planned_wall_ns;  // start of the first game day that listed it
  // Differences between the last two valid runs. Two runs cannot show whether a difference is significant.
  std::vector<std::string> changed;
  std::string hypothesis, learned;  // from the current file
  std::uint32_t line = 0;           // line of its [[experiment]]; 0 if it was removed
  bool under_way = false;           // running or pending in a game day in progress
  bool overdue = false;             // the experiment had no valid run for too long
};

struct GameDayHistory {
  std::string path, title, timezone;
  std::string unread;                          // error from reading the file; empty on success
  std::vector<GameDayRecord> days;             // newest first
  std::vector<ExperimentHistory> experiments;  // in file order, then those that were removed
};

// Returns the history of each recorded game day file, most recently run first, or only that of `path`, even if it never
// ran. Records of a deleted file are assigned to the file that now has the same title. An experiment is overdue after
// `overdue` without a valid run. Fails with kInput if `path` is unreadable and has no records.
Result<std::vector<GameDayHistory>> game_day_histories(const Store& store, const std::optional<std::string>& path,
                                                       std::int64_t now_wall_ns, Nanos overdue);

// Returns the histories as JSON: [{title, path, timezone, unread, days: as game_day_json(),
//   experiments: [{name, title, caveat, trials: [{at, verdict, run}], changed: [text], hypothesis, learned, overdue}]}]
[[nodiscard]] nlohmann::json histories_json(const Store& store, const std::vector<GameDayHistory>& histories);

}  // namespace zq
