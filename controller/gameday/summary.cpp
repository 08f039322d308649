#include "controller/gameday/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <limits>
#include <map>
#include <optional>

#include "agent/base/text.h"
#include "agent/base/time.h"
#include "controller/gameday/local_clock.h"
#include "controller/gameday/windows.h"
#include "results/report/report.h"
#include "results/report/report_model.h"
#include "results/report/run_report.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr std::size_t kRefutedShown = 3;  // failed expectations shown for each experiment

std::string took(const GameDayRecord& day) {
  const bool began =
      std::ranges::any_of(day.experiments, [](const auto& experiment) { return experiment.began_wall_ns.has_value(); });
  return day.ended_wall_ns && began ? " in " + rounded(Nanos{*day.ended_wall_ns - day.started_wall_ns}) : "";
}

std::size_t count_invalid(const GameDayRecord& day) {
  return static_cast<std::size_t>(
      std::ranges::count(day.experiments, RunVerdict::kInvalid, &GameDayExperimentRecord::verdict));
}

// Returns how the game day ended: as recorded, "not run" if nothing began, or "invalid" if no experiment was valid.
std::string_view end_of(const GameDayRecord& day) {
  const auto was_run = [](const GameDayExperimentRecord& experiment) { return experiment.verdict.has_value(); };
  if (day.end == GameDayEnd::kBlocked && std::ranges::none_of(day.experiments, was_run)) return "not run";
  if (day.end == GameDayEnd::kCompleted && count_invalid(day) == day.experiments.size())
    return to_string(RunVerdict::kInvalid);
  return to_string(day.end);
}

// Lists the refuted expectations. If there are none, says how many experiments were valid.
std::string describe_refuted(const std::vector<std::string>& refuted, const GameDayRecord& day) {
  if (!refuted.empty()) return fmt::format("Refuted: {}", fmt::join(refuted, "; "));
  const auto says_it = [](const GameDayExperimentRecord& experiment) {
    return experiment.verdict && says_something(*experiment.verdict);
  };
  const auto valid_count = std::ranges::count_if(day.experiments, says_it);
  if (valid_count == 0) return "No expectation was tested.";
  if (static_cast<std::size_t>(valid_count) == day.experiments.size()) return "No expectation was refuted.";
  return fmt::format("No expectation was refuted in the {} of {} experiments that were valid.", valid_count,
                     day.experiments.size());
}

// Counts the verdicts: "3 passed, 1 failed, 1 not run".
std::string counted(const GameDayRecord& day) {
  VerdictCounts verdicts;
  for (const GameDayExperimentRecord& experiment : day.experiments) {
    if (experiment.verdict) ++verdicts[{*experiment.verdict, verdict_word(*experiment.verdict, experiment.reason)}];
  }
  const auto not_run = std::ranges::count_if(day.experiments, [](const auto& listed) { return !listed.verdict; });
  std::vector<std::string> parts;
  for (const auto& [verdict, count] : verdicts) {
    parts.push_back(fmt::format("{} {}", count, verdict.second));
  }
  if (not_run > 0) parts.push_back(fmt::format("{} not run", not_run));
  return fmt::format("{}", fmt::join(parts, ", "));
}

// Describes the run's expectations with the verdict `wanted`: "a new leader is elected: after 52 s, at most 45 s".
std::vector<std::string> expectations_with(const ReportModel& model, VerdictKind wanted) {
  std::vector<std::string> found;
  for (const auto& [verdict, words] : model.expectations) {
    if (verdict.verdict != wanted) continue;
    std::vector<std::string> numbers{words.measured, words.bound};
    std::erase(numbers, "");
    found.push_back(numbers.empty() ? words.title : fmt::format("{}: {}", words.title, fmt::join(numbers, ", ")));
  }
  return found;
}

struct Refutations {
  std::vector<std::string> expectations;
  std::vector<std::string> by_known_bugs;  // these do not fail the run
};

// Returns the refuted expectations of a run; empty if there was no run or it cannot be loaded.
Refutations refuted_in(const Store& store, std::optional<RunId> run) {
  if (!run) return {};
  const auto report = RunReport::load(store, *run);
  if (!report) return {};
  const ReportModel model = make_report_model(*report);
  return {expectations_with(model, VerdictKind::kRefuted), expectations_with(model, VerdictKind::kKnownDeviation)};
}

// An entry in a game day's timeline: an experiment or an event. Experiments that did not run come last.
struct TimelineEntry {
  std::optional<std::int64_t> at_wall_ns;
  std::string verdict = {};  // the experiment's verdict or "not run"; empty for an event
  Style style = Style::kPlain;
  std::string what;
  // Refuted expectations and known bugs, or the verdict's reason.
  std::vector<std::string> why = {};
};

TimelineEntry timeline_entry(const Store& store, const GameDayRecord& day, const GameDayExperimentRecord& experiment) {
  const bool goes_on = day.end == GameDayEnd::kRunning;
  TimelineEntry entry{.at_wall_ns = experiment.began_wall_ns,
                      .verdict = !goes_on                   ? "not run"
                                 : experiment.began_wall_ns ? "running"
                                                            : "pending",
                      .style = Style::kFaint,
                      .what = experiment.title};
  if (experiment.run) entry.what += fmt::format(", run {}", *experiment.run);
  if (experiment.verdict) {
    entry.verdict = verdict_word(*experiment.verdict, experiment.reason);
    entry.style = style_of(*experiment.verdict, experiment.reason);
  }
  if (experiment.verdict && says_something(*experiment.verdict)) {
    Refutations refuted = refuted_in(store, experiment.run);
    entry.why = std::move(refuted.expectations);
    for (const std::string& bug : refuted.by_known_bugs) {
      entry.why.push_back("refuted by a known bug: " + bug);
    }
  }
  if (entry.why.empty() && !experiment.reason.empty()) entry.why.push_back(experiment.reason);
  return entry;
}

Style style_of_end(const GameDayRecord& day) {
  if (day.end == GameDayEnd::kRunning) return Style::kStrong;
  return day.end == GameDayEnd::kCompleted && count_invalid(day) == 0 ? Style::kGood : Style::kWarning;
}

std::vector<TimelineEntry> timeline_of(const Store& store, const GameDayRecord& day) {
  std::vector<TimelineEntry> all;
  auto event = day.events.begin();
  const auto add_events = [&](std::int64_t until) {
    for (; event != day.events.end() && event->at_wall_ns <= until; ++event) {
      all.push_back({.at_wall_ns = event->at_wall_ns, .what = event->text});
    }
  };
  for (const GameDayExperimentRecord& experiment : day.experiments) {
    add_events(experiment.began_wall_ns.value_or(std::numeric_limits<std::int64_t>::max()));
    all.push_back(timeline_entry(store, day, experiment));
  }
  add_events(std::numeric_limits<std::int64_t>::max());
  return all;
}

json instant(const std::optional<std::int64_t>& wall_ns) {
  return wall_ns ? json(format_wall(*wall_ns)) : json(nullptr);
}

}  // namespace

LocalMoment local_moment(const std::string& timezone, std::int64_t wall_ns) {
  GameDay day;
  day.timezone = timezone;
  const auto at = std::chrono::floor<std::chrono::seconds>(std::chrono::sys_time<Nanos>(Nanos{wall_ns}));
  const LocalClock clock = LocalClock::find(timezone).value_or(LocalClock());
  return {.whole = local_time(day, at),
          .date = clock.text("%a %-d %B %Y", at),
          .time = clock.text("%H:%M", at),
          .zone = clock.text("%Z", at),
          .month = clock.text("%b", at),
          .year = clock.text("%Y", at)};
}

std::string describe_end(const GameDayRecord& day) {
  const std::string_view end = end_of(day);
  const std::size_t invalid = count_invalid(day);
  return end != to_string(GameDayEnd::kCompleted) || invalid == 0
             ? std::string(end)
             : fmt::format("{} with {} of {} invalid", end, invalid, day.experiments.size());
}

std::string render_game_day(const Store& store, const GameDayRecord& day, std::size_t width, bool color) {
  std::string end = describe_end(day);
  for (char& letter : end) letter = static_cast<char>(std::toupper(letter));
  std::string text = hanging(end + "  ", fmt::format("{} on {}{}", day.title, day.cluster_name, took(day)), width);
  text.replace(0, end.size(), styled(end, style_of_end(day), color));
  text += hanging(std::string(end.size() + 2, ' '), local_moment(day.timezone, day.started_wall_ns).whole, width);
  if (!day.reason.empty()) text += hanging("Reason: ", day.reason, width);

  text += "\n";

  constexpr std::size_t kTime = 9, kVerdict = 14;  // fits "inconclusive"
  LocalMoment last = local_moment(day.timezone, day.started_wall_ns);
  for (const TimelineEntry& entry : timeline_of(store, day)) {
    const LocalMoment at = entry.at_wall_ns ? local_moment(day.timezone, *entry.at_wall_ns) : LocalMoment{};
    // Print the time zone when it changes, because an hour repeats at the end of daylight saving time.
    if (entry.at_wall_ns && (at.date != last.date || at.zone != last.zone)) {
      text += fmt::format("  {}{}\n", at.date, at.zone == last.zone ? "" : ", " + at.zone);
      last = at;
    }
    const std::string time = fmt::format("  {:5}  ", at.time);
    const std::string gap(entry.verdict.empty() ? 0 : kVerdict - std::min(entry.verdict.size(), kVerdict - 2), ' ');
    std::string lines = hanging(time + entry.verdict + gap, entry.what, width);
    lines.replace(time.size(), entry.verdict.size(), styled(entry.verdict, entry.style, color));
    text += lines;
    std::vector<std::string> why = entry.why;
    if (why.size() > kRefutedShown) {
      why.resize(kRefutedShown);
      why.push_back(fmt::format("and {} more", entry.why.size() - kRefutedShown));
    }
    for (const std::string& reason : why) {
      text += hanging(std::string(kTime + kVerdict + 2, ' '), reason, width);
    }
  }
  return text;
}

std::string next_steps(const GameDayRecord& day, const Invocation& invocation, std::size_t width) {
  std::string text;
  const auto add = [&](const std::string& what, const std::string& command) {
    const std::string line = what + " " + command;
    // Never wrap a command, so that it can be copied.
    text += length(line) <= width ? line + "\n" : fmt::format("{}\n  {}\n", what, command);
  };
  const auto failed = std::ranges::find_if(day.experiments, [](const auto& experiment) {
    return experiment.run && experiment.verdict && *experiment.verdict != RunVerdict::kPassed;
  });
  if (failed != day.experiments.end()) {
    add("Details of the verdict:", invocation.command(fmt::format("show {}", *failed->run)));
  }
  add("What changed since last time:", invocation.command("gameday history " + shell_word(day.path)));
  return text + hanging("", "Write down what you learned in the `learned` key of each [[experiment]].", width);
}

json game_day_json(const Store& store, const GameDayRecord& day) {
  json experiments = json::array(), events = json::array();
  for (const GameDayExperimentRecord& experiment : day.experiments) {
    Refutations refuted = refuted_in(store, experiment.run);
    experiments.push_back({{"name", experiment.name},
                           {"title", experiment.title},
                           {"caveat", experiment.caveat},
                           {"hypothesis", experiment.hypothesis},
                           {"began", instant(experiment.began_wall_ns)},
                           {"ended", instant(experiment.ended_wall_ns)},
                           {"verdict", experiment.verdict ? json(to_string(*experiment.verdict)) : json(nullptr)},
                           {"reason", experiment.reason},
                           {"run", experiment.run ? json(*experiment.run) : json(nullptr)},
                           {"refuted", std::move(refuted.expectations)},
                           {"known_deviations", std::move(refuted.by_known_bugs)}});
  }
  for (const GameDayEventRecord& event : day.events) {
    events.push_back({{"at", format_wall(event.at_wall_ns)},
                      {"at_local", local_moment(day.timezone, event.at_wall_ns).whole},
                      {"text", event.text}});
  }
  return {{"title", day.title},
          {"path", day.path},
          {"cluster", day.cluster_name},
          {"timezone", day.timezone},
          {"started", format_wall(day.started_wall_ns)},
          {"started_local", local_moment(day.timezone, day.started_wall_ns).whole},
          {"ended", instant(day.ended_wall_ns)},
          {"end", end_of(day)},
          {"invalid", count_invalid(day)},
          {"reason", day.reason},
          {"experiments", std::move(experiments)},
          {"events", std::move(events)}};
}

Outcome outcome_of(const Store& store, const GameDayRecord& day, const std::string& more) {
  std::vector<std::string> refuted;
  for (const GameDayExperimentRecord& experiment : day.experiments) {
    std::ranges::move(refuted_in(store, experiment.run).expectations, std::back_inserter(refuted));
  }
  return {.headline = fmt::format("{}: {}", day.title, counted(day)),
          .lines = {fmt::format("{} on {}, {}{}{}", describe_end(day), day.cluster_name,
                                local_moment(day.timezone, day.started_wall_ns).whole, took(day),
                                day.reason.empty() ? "" : ": " + day.reason),
                    describe_refuted(refuted, day), more},
          .details = game_day_json(store, day)};
}

}  // namespace zq
