#include "controller/cli/gameday/timer_calls.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <ranges>
#include <vector>

#include "agent/base/text.h"
#include "agent/base/time.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/cli/inputs.h"
#include "controller/cli/results_access.h"
#include "controller/gameday/lock.h"
#include "controller/gameday/notice.h"
#include "controller/gameday/schedule.h"
#include "controller/gameday/starts.h"
#include "controller/gameday/timer_units.h"
#include "controller/gameday/windows.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "experiments/format/gameday/timezone.h"
#include "results/store/game_days.h"
#include "results/store/undos.h"

namespace zq {
namespace {

// Exit codes for ExecCondition= (systemd.service(5)): skip, and fail. SuccessExitStatus= makes lower ones mean start.
constexpr int kDoNotBegin = 100;
constexpr int kConditionError = 255;
// How long a scheduled start is postponed if the game day is already running.
constexpr std::chrono::minutes kPostponeWhileRunning{10};

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// Returns a placeholder for a game day whose file cannot be read.
GameDay unread_day(const std::string& path) {
  GameDay day;
  day.path = path;
  day.title = std::filesystem::path(path).stem().string();
  day.timezone = machine_timezone();
  return day;
}

// Sends the notifications and prints the outcome, which ends up in the systemd journal.
void print_and_notify(const GameDay& day, const Outcome& outcome) {
  fmt::print("{}: {}\n", outcome.headline, fmt::join(outcome.lines, " "));
  for (const std::string& problem : send_notices(day, outcome)) fmt::print(stderr, "zonequake: {}\n", problem);
}

// Adds a game day that ran no experiment to `gameday history`. `day` may be a placeholder from unread_day().
Status put_into_history(const GameDay& day, const std::string& path, const std::string& why) {
  ZQ_TRY(Store store, open_store(default_db()));
  GameDayRecord record;
  record.started_wall_ns = wall_now_ns();
  record.ended_wall_ns = record.started_wall_ns;
  record.path = path;
  record.text = day.text;
  record.title = day.title;
  record.timezone = day.timezone;
  const auto cluster = find_cluster(seen_from(day, day.cluster), /*is_urgent=*/true);
  record.cluster_name = cluster ? cluster->name : std::filesystem::path(day.cluster).stem().string();
  record.end = GameDayEnd::kBlocked;
  record.reason = why;
  return put_game_day(store, record);
}
void try_to_put_into_history(const GameDay& day, const std::string& path, const std::string& why) {
  if (const Status kept = put_into_history(day, path, why); !kept) report_error(kept.error());
}

// Returns the manual undo steps left by the game day that started or continued at `start`. Fails with kNotFound if that
// game day died before it was recorded.
Result<std::vector<std::string>> manual_undos_of(const std::string& path, std::chrono::sys_seconds start) {
  ZQ_TRY(const Store store, open_store(default_db()));
  ZQ_TRY(const std::vector<GameDayRecord> days, game_days(store));
  const auto day = std::ranges::find_if(days, [&](const GameDayRecord& record) {
    return record.path == path &&
           (!record.ended_wall_ns || record.started_wall_ns >= Nanos(start.time_since_epoch()).count());
  });
  if (day == days.end()) return fail(ErrorCode::kNotFound, "{} has no record", path);
  std::vector<std::string> left;
  for (const GameDayExperimentRecord& experiment : day->experiments) {
    if (!experiment.run || experiment.verdict != RunVerdict::kInterrupted) continue;
    ZQ_TRY(const std::vector<std::string> due, undos_due(store, *experiment.run));
    for (const std::string& undo : due) {
      left.push_back(fmt::format("Run {} needs manual cleanup: {}", *experiment.run, undo));
    }
  }
  return left;
}

// Returns whether the results show that the game day started at `start` has ended. The log of timer starts can lack the
// end, for example if the timer was removed in the meantime.
bool has_ended(const std::string& path, std::chrono::sys_seconds start) {
  const auto store = open_store(default_db());
  const auto days = store ? game_days(*store) : std::vector<GameDayRecord>{};
  if (!days) return false;
  const auto oldest_first = std::views::reverse(*days);
  const auto day = std::ranges::find_if(oldest_first, [&](const GameDayRecord& record) {
    return record.path == path && record.started_wall_ns >= Nanos(start.time_since_epoch()).count();
  });
  return day != oldest_first.end() && day->ended_wall_ns && day->end != GameDayEnd::kInterrupted;
}

std::string journal_hint(const std::string& path) {
  return fmt::format("For details: journalctl -u {}", timer_name(path));
}

// Sends the notifications for a game day whose controller died. `how` describes how the controller exited.
void notify_of_death(const GameDay& day, const std::string& path, std::chrono::sys_seconds start,
                     const std::string& how) {
  std::vector<std::string> lines{
      fmt::format("The game day started on {}, and its controller exited with: {}.", local_time(day, start), how)};
  if (const auto left = manual_undos_of(path, start)) {
    std::ranges::copy(*left, std::back_inserter(lines));
  } else if (left.error().code == ErrorCode::kNotFound) {
    try_to_put_into_history(day, path, fmt::format("the game day could not run: {}. {}", how, journal_hint(path)));
  } else {
    report_error(left.error());
  }
  lines.emplace_back("The agents heal the faults automatically, at the planned end at the latest.");
  lines.push_back(journal_hint(path));
  print_and_notify(day, {.headline = day.title + " ended without a result",
                         .lines = std::move(lines),
                         .details = {{"event", "died"}, {"why", how}}});
}

// Returns `day` with the installed timer's schedule, because the file may have been edited or deleted since.
GameDay with_installed_schedule(GameDay day, const std::string& path) {
  const std::string expression = timer_expression(path);
  if (const std::size_t zone = expression.rfind(' '); zone != std::string::npos) {
    day.schedule = expression.substr(0, zone);
    day.timezone = expression.substr(zone + 1);
  }
  return day;
}

Result<bool> has_start(const GameDay& day, std::chrono::sys_seconds at) {
  if (day.schedule.empty()) return false;
  ZQ_TRY(const auto starts, next_starts(day, at - std::chrono::seconds(1), 1));
  return !starts.empty() && starts.front() == at;
}

// Like decide_start(), but does not start at a time that the file no longer schedules, or while the game day runs.
Result<StartRecord> judge_start(const Result<GameDay>& file, const GameDay& day, const std::string& path,
                                const std::vector<StartRecord>& before) {
  auto start = decide_start(with_installed_schedule(day, path), path, before, this_second(), first_lasts(path));
  const bool nothing_is_due = !start && start.error().code == ErrorCode::kRefused;
  if (!file && !nothing_is_due) return std::unexpected(file.error());
  if (!start) return start;
  if (const std::string differs = timer_differs(day, path); !differs.empty()) {
    ZQ_TRY(const bool is_planned, has_start(day, start->due));
    if (!is_planned) {
      start->event = StartEvent::kSkipped;
      start->why = differs;
      start->until.reset();
    }
  }
  if (start->event != StartEvent::kStarted) return start;
  const auto lock = lock_game_day(path);  // released on return; `gameday run` takes it again
  if (lock || lock.error().code != ErrorCode::kExists) return start;
  start->why = "the game day is already running";
  start->event = StartEvent::kSkipped;
  if (day.missed == MissedStart::kRun) {
    start->event = StartEvent::kPutOff;
    start->until = start->at + kPostponeWhileRunning;
  }
  return start;
}

Result<int> begin_or_not(const Result<GameDay>& file, const GameDay& day, const std::string& path) {
  ZQ_TRY(const std::vector<StartRecord> before, recorded_starts(default_db(), path));
  // systemd calls this only while the service is inactive, so a game day with a start but no recorded end crashed.
  if (const StartRecord* const lost = open_start(before)) {
    const bool is_known = has_ended(path, lost->at);
    const std::string how = is_known ? "an exit code that was not recorded; see 'zonequake gameday history'"
                                     : "an abrupt stop, such as a crash of this machine";
    ZQ_RETURN_IF_ERROR(
        record_start(default_db(), {.path = path, .event = StartEvent::kEnded, .at = this_second(), .why = how}));
    if (!is_known) notify_of_death(day, path, lost->at, how);
  }
  ZQ_TRY(const StartRecord start, judge_start(file, day, path, before));
  if (start.until) ZQ_RETURN_IF_ERROR(add_start(path, *start.until));
  ZQ_RETURN_IF_ERROR(record_start(default_db(), start));
  if (start.event == StartEvent::kStarted) return kExitPassed;
  // Notify only once if several game day starts are postponed to the same time (a long holiday) or for the same reason.
  if (start.until && !before.empty() && before.back().until &&
      (before.back().until == start.until || before.back().why == start.why)) {
    return kDoNotBegin;
  }
  if (!start.until) {
    try_to_put_into_history(day, path,
                            fmt::format("the start on {} was skipped: {}", local_time(day, start.due), start.why));
  }
  print_and_notify(day, {.headline = fmt::format("{} was {}", day.title, to_string(start.event)),
                         .lines = {fmt::format("It was due on {}.", local_time(day, start.due)),
                                   fmt::format("Reason: {}.", start.why),
                                   start.until ? fmt::format("It starts on {}.", local_time(day, *start.until))
                                               : "The cluster was not changed."},
                         .details = {{"event", to_string(start.event)},
                                     {"due", format_wall(Nanos(start.due.time_since_epoch()).count())},
                                     {"why", start.why}}});
  return kDoNotBegin;
}

}  // namespace

Result<int> begin_scheduled(const std::string& path) {
  const Result<GameDay> file = read_trusted_game_day(path);
  const GameDay day = file ? *file : unread_day(path);
  Result<int> code = begin_or_not(file, day, path);
  if (code) return code;
  report_error(code.error());
  if (code.error().code == ErrorCode::kRefused) return kDoNotBegin;
  const std::string& why = code.error().message;
  // Record the failure; otherwise this scheduled start would later seem to have been missed while the machine was off.
  const auto now = this_second();
  const StartRecord skipped{.path = path, .event = StartEvent::kSkipped, .at = now, .due = now, .why = why};
  if (const Status done = record_start(default_db(), skipped); !done) report_error(done.error());
  try_to_put_into_history(day, path, "the game day could not start: " + why);
  print_and_notify(day, {.headline = day.title + " could not start",
                         .lines = {why, "The cluster was not changed.", journal_hint(path)},
                         .details = {{"event", "failed"}, {"why", why}}});
  return kConditionError;
}

Result<int> end_scheduled(const std::string& path) {
  ZQ_TRY(const std::vector<StartRecord> before, recorded_starts(default_db(), path));
  const StartRecord* const start = open_start(before);
  if (start == nullptr) return kExitPassed;  // systemd calls this after a skipped game day too
  StartRecord end{.path = path, .event = StartEvent::kEnded, .at = this_second()};
  // EXIT_STATUS is an exit code or a signal name (systemd.exec(5)).
  const std::string status = variable("EXIT_STATUS"), result = variable("SERVICE_RESULT");
  end.exit_code = parse_integer<int>(status);
  if (!end.exit_code) end.why = status.empty() ? result : fmt::format("{}, {}", result, status);
  ZQ_RETURN_IF_ERROR(record_start(default_db(), end));
  if (result == "success") return kExitPassed;
  const Result<GameDay> file = read_trusted_game_day(path);
  if (!file) report_error(file.error());
  notify_of_death(file ? *file : unread_day(path), path, start->at,
                  end.exit_code ? fmt::format("exit code {}", *end.exit_code) : end.why);
  return kExitPassed;
}

}  // namespace zq
