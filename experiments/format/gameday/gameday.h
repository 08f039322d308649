// A parsed game day file: experiments that run in sequence on one cluster, at agreed times. `zonequake help` describes
// the format.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "agent/toml/position.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/survive_spec.h"
#include "experiments/format/expression/expression.h"

namespace zq {

// A time window in which a game day may run ([[allowed]]) or must not run ([[blocked]]), in the game day's time zone.
// All fields that are set must match. A window with only a reason is invalid.
struct GameDayWindow {
  std::vector<std::chrono::weekday> days;  // weekdays on which the window opens; empty = all
  // The first and the last date on which this [[allowed]] or [[blocked]] time window opens.
  std::optional<std::chrono::year_month_day> first, last;
  // Both are times of day, less than 24 h. `to` at or before `from` is on the next day; both 0 = the whole day.
  std::chrono::minutes from{}, to{};
  // The absolute path of an iCalendar file whose events define the window. It excludes the fields above.
  std::string calendar;
  std::string reason;  // shown to users when the window prevents a start
  Position position;
};

// A condition that must hold before each experiment. If it is violated during an experiment, the game day stops.
struct GameDayGuard {
  std::string title;
  Expression holds;
  Nanos for_{};  // the key `for`: shorter violations are ignored
  Position position;
};

struct GameDayExperiment {
  std::string run;         // a path relative to the game day file, or a catalogue name
  std::string hypothesis;  // what the team expects
  std::string learned;     // notes that the team adds afterwards
  Nanos pause{};           // the wait before the next experiment
  Position position;
  // Instead of `run`. Planning replaces such an entry by one for each zone, whose `run` is SurviveSpec::name_for().
  std::optional<SurviveSpec> survive = {};
};

enum class AfterInterruption {
  kContinue,  // an interrupted game day resumes at its first unfinished experiment
  kStop,      // the game day's next start only records that it was interrupted
};

enum class MissedStart {
  kSkip,  // records and skips a start missed while the machine was down or runs were barred
  kRun,   // makes up for a missed start as soon as [[allowed]] and [[blocked]] permit it
};

struct GameDay {
  std::string title;
  std::string path;
  std::string text;                 // the file's text
  std::string cluster;              // a path relative to this file, or a shipped cluster's name
  std::string timezone;             // a name of the tz database; default: this machine's
  std::vector<std::string> owners;  // names or mail addresses
  std::string schedule;             // a systemd OnCalendar expression; empty = started manually
  MissedStart missed = MissedStart::kSkip;
  AfterInterruption interrupted = AfterInterruption::kStop;
  std::vector<GameDayWindow> allowed;  // empty = always allowed
  std::vector<GameDayWindow> blocked;  // take precedence over `allowed`
  std::vector<GameDayGuard> guards;
  std::vector<GameDayExperiment> experiments;  // at least one
  std::vector<NoticeSpec> notices;
};

}  // namespace zq
