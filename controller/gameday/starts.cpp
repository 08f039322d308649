#include "controller/gameday/starts.h"

#include <algorithm>
#include <ranges>

#include "agent/base/text.h"
#include "controller/gameday/schedule.h"
#include "controller/gameday/windows.h"

namespace zq {

using std::chrono::sys_seconds;

const StartRecord* open_start(const std::vector<StartRecord>& before) {
  const auto newest_first = std::views::reverse(before);
  const auto last = std::ranges::find_if(
      newest_first, [](const StartRecord& record) { return record.event != StartEvent::kScheduled; });
  const bool is_open = last != newest_first.end() && last->event == StartEvent::kStarted;
  return is_open ? &*last : nullptr;
}

Result<StartRecord> decide_start(const GameDay& day, const std::string& path, const std::vector<StartRecord>& before,
                                 sys_seconds now, Nanos lasts) {
  constexpr std::chrono::minutes kInTime{5};  // tolerated delay of a scheduled start
  StartRecord start{.path = path, .event = StartEvent::kStarted, .at = now, .due = now};
  // A scheduled start is already handled if it was due no later than the newest record in `before` that is not kEnded.
  auto newest_first = std::views::reverse(before);
  const auto last =
      std::ranges::find_if(newest_first, [](const StartRecord& record) { return record.event != StartEvent::kEnded; });
  const sys_seconds settled = last == newest_first.end() ? now - kInTime : last->at;
  const auto due_after = [&](sys_seconds after) -> Result<bool> {
    ZQ_TRY(const std::vector<sys_seconds> starts, next_starts(day, after, 1));
    if (starts.empty() || starts.front() > now) return false;
    start.due = starts.front();
    return true;
  };
  ZQ_TRY(const bool in_time, due_after(std::max(settled, now - kInTime)));
  if (!in_time) {
    const bool was_put_off = last != newest_first.end() && last->until && *last->until <= now;
    ZQ_TRY(const bool late, due_after(settled));
    if (!late && !was_put_off) {
      return fail(ErrorCode::kRefused,
                  "{}: no start is due on the game day's schedule; to run it now: zonequake gameday run {}", day.title,
                  shell_word(path));
    }
    if (was_put_off) start.due = last->due;
    if (day.missed == MissedStart::kSkip) {
      start.event = StartEvent::kSkipped;
      start.why = was_put_off ? "the start was postponed, but the game day file no longer sets missed = \"run\""
                              : "this machine was off or asleep, or the previous game day was still running";
      return start;
    }
  }
  ZQ_TRY(const WindowAnswer answer, may_run(day, now, lasts));
  // A game day that starts outside its allowed time windows ends immediately and records the reason itself.
  if (answer.open || day.missed == MissedStart::kSkip || !answer.changes) return start;
  start.event = StartEvent::kPutOff;
  start.why = answer.why;
  start.until = answer.changes;
  return start;
}

}  // namespace zq
