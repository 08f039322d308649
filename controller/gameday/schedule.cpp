#include "controller/gameday/schedule.h"

#include <absl/time/time.h>

#include <optional>

#include "agent/base/text.h"
#include "controller/gameday/local_clock.h"
#include "controller/gameday/windows.h"
#include "controller/run/tool.h"
#include "controller/site/spawn.h"

namespace zq {
namespace {

using std::chrono::local_seconds;
using std::chrono::sys_seconds;

constexpr const char* kAnalyze = "systemd-analyze";
constexpr Nanos kAnalysisTimeout = std::chrono::seconds(20);
constexpr std::size_t kStartsShown = 3;
constexpr int kStartsTried = 100;
constexpr std::chrono::days kChangesAhead{366};

// Parses a "Next elapse: Sun 2027-03-21 01:30:00 UTC" or "Iteration #2: ..." line, which older versions of systemd
// write as "Iter. #2". Returns nothing for others and "never".
std::optional<sys_seconds> elapse_in(std::string_view line) {
  if (line.find("Next elapse: ") == std::string_view::npos && line.find(" Iter") == std::string_view::npos) {
    return std::nullopt;
  }
  absl::Time time;
  const std::string_view text = line.substr(line.find(": ") + 2);
  if (!absl::ParseTime("%a %Y-%m-%d %H:%M:%E*S UTC", {text.data(), text.size()}, &time, nullptr)) return std::nullopt;
  return sys_seconds(std::chrono::seconds(absl::ToUnixSeconds(time)));
}

Result<std::vector<sys_seconds>> elapses(const std::string& expression, sys_seconds after, std::size_t count) {
  if (!testbed::find_program(kAnalyze, "")) {
    return fail(ErrorCode::kUnavailable, "cannot evaluate `schedule`: {} is not installed; it is part of systemd",
                kAnalyze);
  }
  const auto text = run_tool({"env", "TZ=UTC", "LC_ALL=C", kAnalyze, "calendar", fmt::format("--iterations={}", count),
                              fmt::format("--base-time=@{}", after.time_since_epoch().count()), "--", expression},
                             kAnalysisTimeout);
  if (!text) {
    return fail(ErrorCode::kInput,
                "schedule: {}; expected a time like \"Tue 10:00\" or \"*-*-1 9:30\", see man "
                "systemd.time",
                text.error().message);
  }
  std::vector<sys_seconds> starts;
  for (const std::string_view line : lines_of(*text)) {
    if (const auto start = elapse_in(line)) starts.push_back(*start);
  }
  return starts;
}

// Returns the next start in local time, ignoring clock changes. systemd itself drops a start in a skipped hour.
Result<std::optional<local_seconds>> next_shown(const GameDay& day, local_seconds after) {
  ZQ_TRY(const auto starts, elapses(day.schedule + " UTC", sys_seconds(after.time_since_epoch()), 1));
  if (starts.empty()) return std::nullopt;
  return local_seconds(starts.front().time_since_epoch());
}

// Returns whether a start falls into the hour that the clock change at `change` skips.
Result<bool> loses_start(const GameDay& day, const LocalClock& clock, sys_seconds change) {
  ZQ_TRY(const auto start, next_shown(day, clock.shows(change - std::chrono::seconds(1))));
  return start && *start < clock.shows(change);
}

// Returns how many experiments fit into the allowed time windows if the game day begins at `start`.
Result<std::size_t> count_fitting(const GameDay& day, sys_seconds start, const std::vector<Nanos>& lengths) {
  std::chrono::sys_time<Nanos> begins = start;
  for (std::size_t i = 0; i < lengths.size(); ++i) {
    ZQ_TRY(const WindowAnswer answer, may_run(day, std::chrono::ceil<std::chrono::seconds>(begins), lengths[i]));
    if (!answer.open) return i;
    begins += lengths[i];
    if (i < day.experiments.size()) begins += day.experiments[i].pause;
  }
  return lengths.size();
}

// Returns an error that explains why the game day's schedule has no future start time.
Status why_over(const GameDay& day, sys_seconds now) {
  ZQ_TRY(const LocalClock clock, LocalClock::find(day.timezone));
  ZQ_TRY(const auto start, next_shown(day, clock.shows(now)));
  if (!start) {
    return fail(ErrorCode::kNotFound, "{}: schedule: '{}' has no future start", day.path, day.schedule);
  }
  return fail(ErrorCode::kInput,
              "{}: schedule: '{}' is in an hour that daylight saving time in {} skips; choose another time", day.path,
              day.schedule, clock.name());
}

}  // namespace

Result<std::string> calendar_expression(const GameDay& day) {
  const auto clock = LocalClock::find(day.timezone);
  if (!clock) return fail(ErrorCode::kInput, "{}: {}", day.path, clock.error().message);
  const std::string last = day.schedule.substr(day.schedule.rfind(' ') + 1);
  if (!last.empty() && LocalClock::find(last)) {
    return fail(ErrorCode::kInput,
                "{}: schedule: remove '{}'; the `timezone` key sets the time zone of the schedule and the windows",
                day.path, last);
  }
  return day.schedule + " " + clock->name();
}

Result<std::vector<sys_seconds>> next_starts(const GameDay& day, sys_seconds after, std::size_t count) {
  ZQ_TRY(const std::string expression, calendar_expression(day));
  auto starts = elapses(expression, after, count);
  if (!starts) return std::unexpected(std::move(starts).error().with_context(day.path));
  return starts;
}

Status check_schedule(const GameDay& day, sys_seconds now, Nanos lasts) {
  std::string why;
  sys_seconds after = now;
  for (int tried = 0; tried < kStartsTried; ++tried) {
    ZQ_TRY(const auto starts, next_starts(day, after, 1));
    if (starts.empty()) break;
    ZQ_TRY(const WindowAnswer answer, may_run(day, starts.front(), lasts));
    if (answer.open || (day.missed == MissedStart::kRun && answer.changes)) return {};
    if (why.empty()) why = fmt::format("on {}: {}", local_time(day, starts.front()), answer.why);
    if (!answer.changes) break;
    after = *answer.changes - std::chrono::seconds(1);
  }
  if (why.empty()) return why_over(day, now);
  if (!day.blocked.empty()) {
    GameDay unblocked = day;  // first report a mismatch with [[allowed]] alone
    unblocked.blocked.clear();
    ZQ_RETURN_IF_ERROR(check_schedule(unblocked, now, lasts));
  }
  return fail(ErrorCode::kInput, "{}: schedule: no start time is in an allowed time window; {}", day.path, why);
}

Result<std::string> describe_starts(const GameDay& day, sys_seconds now, const std::vector<Nanos>& lengths) {
  ZQ_TRY(const auto starts, next_starts(day, now, kStartsShown));
  ZQ_TRY(const LocalClock clock, LocalClock::find(day.timezone));
  std::string text = fmt::format("Next starts, in time zone {}:\n", clock.name());
  for (const sys_seconds start : starts) {
    text += "  " + local_time(day, start);
    ZQ_TRY(const WindowAnswer answer, may_run(day, start, lengths.empty() ? Nanos{} : lengths.front()));
    ZQ_TRY(const std::size_t fitting, count_fitting(day, start, lengths));
    if (answer.open && fitting < lengths.size()) {
      text += fmt::format("  with time for {} of {} experiments: {}", fitting, lengths.size(), answer.why);
    } else if (!answer.open) {
      text += day.missed == MissedStart::kRun && answer.changes
                  ? fmt::format("  postponed to {}: {}", local_time(day, *answer.changes), answer.why)
                  : "  skipped: " + answer.why;
    }
    text += '\n';
  }
  for (auto change = clock.next_change(now); change && *change < now + kChangesAhead;
       change = clock.next_change(*change)) {
    ZQ_TRY(const auto after, next_starts(day, *change - std::chrono::seconds(1), 1));
    ZQ_TRY(const bool loses, loses_start(day, clock, *change));
    if (after.empty() && !loses) break;
    text += fmt::format("The clocks change on {}; {}.\n", clock.text("%-d %B", *change),
                        after.empty() ? "no game day is scheduled after that"
                                      : "the first start after that is " + local_time(day, after.front()));
    if (loses) {
      text +=
          "That clock change skips the hour of a start, so that game day does not run; choose another hour if that "
          "matters.\n";
    }
  }
  return text;
}

}  // namespace zq
