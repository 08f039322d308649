#include "controller/gameday/windows.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <vector>

#include "agent/base/list.h"
#include "controller/gameday/calendar.h"
#include "controller/gameday/local_clock.h"

namespace zq {
namespace {

using std::chrono::days;
using std::chrono::local_days;
using std::chrono::local_seconds;
using std::chrono::sys_seconds;

constexpr days kFarthest{3653};  // ten years
constexpr days kStretch{30};     // time step of the search for a window
constexpr const char* kLocalTime = "%a %-d %B %Y, %H:%M %Z";

// The times that one [[allowed]] or [[blocked]] table of a game day file covers.
class WindowTimes {
 public:
  static Result<WindowTimes> read(const GameDayWindow& window, const GameDay& day, const LocalClock& clock,
                                  sys_seconds now) {
    WindowTimes times(window, clock);
    if (window.calendar.empty()) return times;
    const auto path = std::filesystem::path(day.path).parent_path() / window.calendar;
    auto events = read_calendar(path.string(), clock, now, now + kFarthest + kStretch);
    if (!events) {
      return fail(ErrorCode::kInput, "{}: {}", window.position.to_string(), events.error().message);
    }
    times.events_ = std::move(*events);
    return times;
  }

  [[nodiscard]] bool hold(sys_seconds at) const {
    if (!window_->calendar.empty()) return event_at(at) != nullptr;
    const local_seconds shown = clock_.shows(at);
    const auto today = std::chrono::floor<days>(shown);
    const auto began = [&](local_days day) {
      return begins_on(day) && shown >= day + window_->from && shown < day + window_->from + length();
    };
    return began(today) || began(today - days(1));
  }

  // Adds every instant in (from, to] at which this time window may open or close.
  void add_boundaries(sys_seconds from, sys_seconds to, std::vector<sys_seconds>& boundaries) const {
    const auto add = [&](sys_seconds at) {
      if (at > from && at <= to) boundaries.push_back(at);
    };
    for (const CalendarEvent& event : events_) {
      add(event.begin);
      add(event.end);
    }
    if (!window_->calendar.empty()) return;
    const auto last = std::chrono::floor<days>(clock_.shows(to)) + days(1);
    for (auto day = std::chrono::floor<days>(clock_.shows(from)) - days(2); day <= last; day += days(1)) {
      if (!begins_on(day)) continue;
      for (const local_seconds shown : {day + window_->from, day + window_->from + length()}) {
        for (const sys_seconds at : clock_.when(shown)) add(at);
      }
    }
  }

  // Returns the time window's reason and event title as a suffix, ": holidays (Epiphany)", or "" if it has neither.
  [[nodiscard]] std::string reason(sys_seconds at) const {
    const CalendarEvent* const event = event_at(at);
    const std::string title = event == nullptr ? "" : event->title;
    if (window_->reason.empty()) return title.empty() ? "" : ": " + title;
    return title.empty() ? ": " + window_->reason : fmt::format(": {} ({})", window_->reason, title);
  }

 private:
  WindowTimes(const GameDayWindow& window, const LocalClock& clock) : window_(&window), clock_(clock) {}

  [[nodiscard]] bool begins_on(local_days day) const {
    const std::chrono::year_month_day date(day);
    return (window_->days.empty() || contains(window_->days, std::chrono::weekday(day))) &&
           (!window_->first || date >= *window_->first) && (!window_->last || date <= *window_->last);
  }
  [[nodiscard]] std::chrono::minutes length() const {
    const std::chrono::minutes length = window_->to - window_->from;
    return length > std::chrono::minutes(0) ? length : length + days(1);
  }
  [[nodiscard]] const CalendarEvent* event_at(sys_seconds at) const {
    const auto later = std::ranges::upper_bound(events_, at, {}, &CalendarEvent::begin);
    return later != events_.begin() && std::prev(later)->end > at ? &*std::prev(later) : nullptr;
  }

  const GameDayWindow* window_;
  LocalClock clock_;
  std::vector<CalendarEvent> events_;  // of its calendar
};

class Agenda {
 public:
  static Result<Agenda> read(const GameDay& day, sys_seconds now) {
    Agenda agenda;
    auto clock = LocalClock::find(day.timezone);
    if (!clock) return fail(ErrorCode::kInput, "{}: {}", day.path, clock.error().message);
    agenda.clock_ = *clock;
    for (const GameDayWindow& window : day.allowed) {
      ZQ_TRY(WindowTimes times, WindowTimes::read(window, day, *clock, now));
      agenda.allowed_.push_back(std::move(times));
    }
    for (const GameDayWindow& window : day.blocked) {
      ZQ_TRY(WindowTimes times, WindowTimes::read(window, day, *clock, now));
      agenda.blocked_.push_back(std::move(times));
    }
    return agenda;
  }

  [[nodiscard]] WindowAnswer answer(sys_seconds now, Nanos lasts) const {
    const WindowTimes* const blocking = holding(blocked_, now);
    const WindowTimes* const allowing = holding(allowed_, now);
    const auto closes = is_open(now) ? next_change(now) : std::nullopt;
    WindowAnswer answer;
    answer.open = is_open(now) && (!closes || now + lasts <= *closes);
    answer.changes = answer.open ? closes : next_opening(closes.value_or(now), lasts);
    const char* const again = lasts == Nanos{0} ? "again" : "for long enough";
    if (blocking != nullptr) {
      const auto end = next_change(now, [&](sys_seconds at) { return blocking->hold(at); });
      answer.why = fmt::format("blocked{}{}", blocking->reason(now),
                               end && !answer.changes ? fmt::format("; no window opens {}", again) : until(now, end));
    } else if (!answer.open && closes) {
      answer.why = fmt::format("the experiment takes about {}, but the allowed window closes on {}",
                               format_duration(lasts), moment(now, *closes));
    } else if (!answer.open) {
      answer.why =
          fmt::format("outside the allowed windows{}", answer.changes ? " until " + moment(now, *answer.changes)
                                                                      : fmt::format(", of which none opens {}", again));
    } else {
      answer.why = "allowed" + (allowing == nullptr ? "" : allowing->reason(now)) +
                   (answer.changes ? until(now, answer.changes) : "");
    }
    return answer;
  }

 private:
  static const WindowTimes* holding(const std::vector<WindowTimes>& windows, sys_seconds at) {
    const auto found = std::ranges::find_if(windows, [&](const WindowTimes& window) { return window.hold(at); });
    return found == windows.end() ? nullptr : &*found;
  }

  [[nodiscard]] bool is_open(sys_seconds at) const {
    return holding(blocked_, at) == nullptr && (allowed_.empty() || holding(allowed_, at) != nullptr);
  }

  // Returns the first instant from `from` on at which an allowed time window is open for at least `lasts`.
  [[nodiscard]] std::optional<sys_seconds> next_opening(sys_seconds from, Nanos lasts) const {
    auto opens = is_open(from) ? std::optional(from) : next_change(from);
    while (opens && *opens < from + kFarthest) {
      const auto closes = next_change(*opens);
      if (!closes || *opens + lasts <= *closes) return opens;
      opens = next_change(*closes);
    }
    return std::nullopt;
  }

  [[nodiscard]] std::optional<sys_seconds> next_change(sys_seconds now) const {
    return next_change(now, [this](sys_seconds at) { return is_open(at); });
  }
  // Returns the first instant after `now` at which `state` changes, searching up to kFarthest ahead.
  [[nodiscard]] std::optional<sys_seconds> next_change(sys_seconds now,
                                                       const std::function<bool(sys_seconds)>& state) const {
    const bool before = state(now);
    for (sys_seconds from = now; from < now + kFarthest; from += kStretch) {
      const sys_seconds to = std::min(from + kStretch, now + kFarthest);
      std::vector<sys_seconds> boundaries;
      for (auto change = clock_.next_change(from); change && *change <= to; change = clock_.next_change(*change)) {
        boundaries.push_back(*change);
      }
      for (const WindowTimes& window : allowed_) window.add_boundaries(from, to, boundaries);
      for (const WindowTimes& window : blocked_) window.add_boundaries(from, to, boundaries);
      std::ranges::sort(boundaries);
      const auto changed = std::ranges::find_if(boundaries, [&](sys_seconds at) { return state(at) != before; });
      if (changed != boundaries.end()) return *changed;
    }
    return std::nullopt;
  }

  // Formats a date as "6 January", with the year if it is a year or more ahead.
  [[nodiscard]] std::string date(sys_seconds now, sys_seconds at) const {
    return clock_.text(at - now < days(365) ? "%-d %B" : "%-d %B %Y", at);
  }
  [[nodiscard]] std::string moment(sys_seconds now, sys_seconds at) const {
    return date(now, at) + clock_.text(", %H:%M", at);
  }
  // Formats the end of an allowed or blocked time window. " until 6 January" includes the whole of that day.
  [[nodiscard]] std::string until(sys_seconds now, std::optional<sys_seconds> end) const {
    if (!end) return " indefinitely";
    const local_seconds shown = clock_.shows(*end);
    const bool at_midnight = shown == std::chrono::floor<days>(shown);
    if (at_midnight && shown - std::chrono::floor<days>(clock_.shows(now)) == days(1)) {
      return " until midnight";
    }
    return " until " + (at_midnight ? date(now, *end - std::chrono::seconds(1)) : moment(now, *end));
  }

  LocalClock clock_;
  std::vector<WindowTimes> allowed_, blocked_;
};

}  // namespace

sys_seconds this_second() { return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()); }

Result<WindowAnswer> may_run(const GameDay& day, sys_seconds now, Nanos lasts) {
  ZQ_TRY(const Agenda agenda, Agenda::read(day, now));
  return agenda.answer(now, lasts);
}

std::string local_time(const GameDay& day, sys_seconds at) {
  return LocalClock::find(day.timezone).value_or(LocalClock()).text(kLocalTime, at);
}

Status check_windows(const GameDay& day, sys_seconds now) {
  ZQ_TRY(const WindowAnswer answer, may_run(day, now));
  if (answer.open || answer.changes) return {};
  const auto& windows = day.allowed.empty() ? day.blocked : day.allowed;
  return fail(ErrorCode::kInput, "{}: this game day can never run: {}", windows.front().position.to_string(),
              answer.why);
}

}  // namespace zq
