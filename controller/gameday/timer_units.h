// Manages the systemd timer and service of each scheduled game day. Only units whose first line is zonequake's marker
// with the game day's path are ever changed.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "experiments/format/gameday/gameday.h"

namespace zq {

// The program and environment that the service needs, because it does not inherit them from this command.
struct TimerCaller {
  std::string program;                             // absolute path of zonequake
  std::map<std::string, std::string> environment;  // must have ZONEQUAKE_DB
  std::string environment_file;                    // absolute path; empty = none
};

struct TimerUnits {
  std::string name;  // "zonequake-gameday-STEM-HASH", derived from the file's path
  std::string timer, service;
};

// Returns the path that identifies a game day: absolute and without symbolic links. The file need not exist.
[[nodiscard]] std::string game_day_path(const std::string& file);

[[nodiscard]] std::string timer_name(const std::string& path);
// Returns the text of both units. Fails with kInput like calendar_expression().
Result<TimerUnits> timer_units(const GameDay& day, const std::string& path, const TimerCaller& caller);

// Returns whether systemd is running on this machine and responds.
[[nodiscard]] bool has_systemd();

// Writes and enables the units in the first directory of $SYSTEMD_UNIT_PATH, or in /etc/systemd/system. Keeps a start
// that add_start() added. Fails with kRefused if a foreign unit has the same name, as do the next two functions.
Status install_timer(const TimerUnits& units, const std::string& path);
// Removes the units without stopping a running game day. Fails with kNotFound if there is no timer.
Status remove_timer(const std::string& path);
// Adds a one-time start at `at` to the timer.
Status add_start(const std::string& path, std::chrono::sys_seconds at);
// Returns the installed timer's OnCalendar= value, or "" if there is no timer.
[[nodiscard]] std::string timer_expression(const std::string& path);
// Returns the results file of the installed timer, or "" if there is no timer.
[[nodiscard]] std::string timer_database(const std::string& path);
// Returns a message with the remedy if the installed timer's schedule differs from the file's, else "".
[[nodiscard]] std::string timer_differs(const GameDay& day, const std::string& path);
// Returns the paths of all game days that have a timer.
[[nodiscard]] std::vector<std::string> scheduled_game_days();

// Returns the ActiveState ("active", "failed", ...) of the "timer" or "service" unit, or "" if it is unknown.
[[nodiscard]] std::string unit_state(const std::string& path, const std::string& kind);

}  // namespace zq
