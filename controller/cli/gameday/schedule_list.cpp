#include "controller/cli/gameday/schedule_list.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <ranges>
#include <vector>

#include "agent/base/time.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/gameday/schedule.h"
#include "controller/gameday/starts.h"
#include "controller/gameday/timer_units.h"
#include "controller/gameday/windows.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct NextStart {
  std::optional<std::chrono::sys_seconds> at;
  std::string description;
};

NextStart next_start(const GameDay& day, const std::string& path, const std::vector<StartRecord>& before) {
  const std::string state = unit_state(path, "timer");
  if (state.empty()) return {{}, "never: systemd is not running"};
  if (state != "active") {
    return {{},
            fmt::format(
                "never: the systemd timer is {0}; see `systemctl status {1}.timer {1}.service`, and restart it with "
                "`zonequake gameday schedule FILE`",
                state, timer_name(path))};
  }
  if (const std::string differs = timer_differs(day, path); !differs.empty()) return {{}, "unknown: " + differs};
  const auto starts = next_starts(day, this_second(), 1);
  if (!starts) return {{}, starts.error().message};
  NextStart next;
  if (!starts->empty()) next.at = starts->front();
  if (!before.empty() && before.back().until)
    next.at = std::min(next.at.value_or(*before.back().until), *before.back().until);
  if (!next.at) return {{}, "none: '" + day.schedule + "' has no future start"};
  next.description = local_time(day, *next.at);
  if (const auto answer = may_run(day, *next.at, first_lasts(path)); answer && !answer->open)
    next.description += ", " + answer->why;
  return next;
}

std::string result_of(const StartRecord& end) {
  constexpr std::array<const char*, 4> kByCode{"passed", "failed", "not run, invalid or inconclusive", "aborted"};
  if (!end.exit_code) return "ended by " + end.why;
  const auto code = static_cast<std::size_t>(*end.exit_code);
  return code < kByCode.size() ? kByCode.at(code) : fmt::format("could not run, exit code {}", code);
}

std::string last_start(const GameDay& day, const std::string& path, const std::vector<StartRecord>& before) {
  const auto newest = std::views::reverse(before);
  const auto start = std::ranges::find_if(newest, [](const StartRecord& record) {
    return record.event != StartEvent::kScheduled && record.event != StartEvent::kEnded;
  });
  if (start == newest.end()) return "none yet";
  std::string description = local_time(day, start->at) + ": ";
  if (start->event != StartEvent::kStarted)
    return description + fmt::format("{}, {}", to_string(start->event), start->why);
  const auto end = std::ranges::find(newest.begin(), start, StartEvent::kEnded, &StartRecord::event);
  if (end != start) return description + result_of(*end);
  return description + (unit_state(path, "service") == "active" ? "running" : "interrupted");
}

}  // namespace

Result<int> list_scheduled(const std::string& only, bool as_json) {
  std::string text;
  nlohmann::json all = nlohmann::json::array();
  for (const std::string& path : scheduled_game_days()) {
    if (!only.empty() && path != only) continue;
    ZQ_TRY(const std::vector<StartRecord> before, recorded_starts(timer_database(path), path));
    const auto day = read_game_day(path);
    const NextStart next = day ? next_start(*day, path, before) : NextStart{{}, "never: " + day.error().message};
    const std::string title = day ? day->title : "";
    const std::string last = day ? last_start(*day, path, before) : "";
    const std::size_t width = terminal_width();
    text += hanging(text.empty() ? "" : "\n", title.empty() ? path : title, width);
    text += hanging("  next start  ", next.description, width);
    if (!last.empty()) text += hanging("  last start  ", last, width);
    if (!title.empty()) text += hanging("  file        ", path, width);
    nlohmann::json at = nullptr;
    if (next.at) at = format_wall(Nanos(next.at->time_since_epoch()).count());
    all.push_back({{"title", title},
                   {"path", path},
                   {"timer", timer_name(path) + ".timer"},
                   {"next", at},
                   {"next_text", next.description},
                   {"last_text", last}});
  }
  if (all.empty()) text = "no game day is scheduled\n";
  fmt::print("{}", as_json ? all.dump(2) + "\n" : text);
  return kExitPassed;
}

}  // namespace zq
