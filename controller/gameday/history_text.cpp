#include "controller/gameday/history_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "controller/gameday/summary.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr std::size_t kDaysInFull = 2;
constexpr std::size_t kTrialsShown = 24;

std::string_view mark(RunVerdict verdict, std::string_view reason) {
  switch (verdict) {
    case RunVerdict::kPassed:
      return passed_with_loss(verdict, reason) ? "LOSS" : "ok";
    case RunVerdict::kFailed:
      return "FAIL";
    case RunVerdict::kInconclusive:
      return "?";
    default:
      return to_string(verdict);
  }
}

// Renders the newest verdicts by month, with the year where it changes: "Sep 2026 ok, Oct ok FAIL, Jan 2027 ok".
std::string render_trials(const std::vector<Trial>& trials, const std::string& timezone) {
  if (trials.empty()) return "none yet";
  const std::size_t hidden = trials.size() - std::min(trials.size(), kTrialsShown);
  std::string text = hidden == 0 ? "" : fmt::format("{} more, ", hidden);
  LocalMoment last;
  for (std::size_t i = hidden; i < trials.size(); ++i) {
    const LocalMoment at = local_moment(timezone, trials[i].at_wall_ns);
    if (at.month != last.month || at.year != last.year) {
      text += fmt::format("{}{}{}", i == hidden ? "" : ", ", at.month, at.year == last.year ? "" : " " + at.year);
    }
    last = at;
    text += fmt::format(" {}", mark(trials[i].verdict, trials[i].reason));
  }
  return text;
}

// Returns a labelled line such as "  learned   TEXT", or "" if `text` is empty.
std::string line_of(std::string_view name, const std::string& text, std::size_t width) {
  return text.empty() ? "" : hanging(fmt::format("  {:<9} ", name), text, width);
}

std::string render_experiment(const GameDayHistory& history, const ExperimentHistory& experiment, std::size_t width,
                              bool color) {
  std::string text = styled(experiment.title, Style::kStrong, color) +
                     (experiment.line == 0 && history.unread.empty() ? ", no longer in the file" : "") + "\n";
  if (!experiment.under_way || !experiment.trials.empty())
    text += line_of("verdicts", render_trials(experiment.trials, history.timezone), width);
  text += line_of("overdue", experiment.overdue ? "no valid run for too long" : "", width);
  for (std::size_t i = 0; i < experiment.changed.size(); ++i) {
    text += line_of(i == 0 ? "changed" : "", experiment.changed[i], width);
  }
  text += line_of("expected", experiment.hypothesis, width);
  std::string learned = experiment.learned;  // the user's notes, joined into one line below
  std::ranges::replace(learned, '\n', ' ');
  if (learned.empty() && !experiment.trials.empty() && experiment.line != 0) {
    learned = fmt::format("no notes yet: add `learned` in {}, line {}",
                          std::filesystem::path(history.path).filename().string(), experiment.line);
  }
  return text + line_of("learned", learned, width);
}

std::string render_briefly(const GameDayRecord& day, std::size_t width) {
  std::string verdicts;
  for (const GameDayExperimentRecord& experiment : day.experiments) {
    verdicts += fmt::format(" {}", experiment.verdict ? mark(*experiment.verdict, experiment.reason) : "-");
  }
  return hanging(
      "  ",
      fmt::format("{}  {}:{}", local_moment(day.timezone, day.started_wall_ns).whole, describe_end(day), verdicts),
      width);
}

}  // namespace

std::string render_histories(const Store& store, const std::vector<GameDayHistory>& histories, bool whole,
                             const Invocation& invocation, std::size_t width, bool color) {
  if (histories.empty()) return "no game days yet; see `zonequake help gameday` to plan one\n";
  std::string text;
  for (const GameDayHistory& history : histories) {
    if (!text.empty()) text += "\n";
    text += hanging("", fmt::format("{}, {}", history.title, history.path), width);
    if (!history.unread.empty()) {
      text += hanging("", "Cannot read the file: " + history.unread, width);
    }
    for (std::size_t i = 0; i < history.days.size(); ++i) {
      const GameDayRecord& day = history.days[i];
      if (whole || i < kDaysInFull) {
        text += "\n" + render_game_day(store, day, width, color);
      } else {
        text +=
            (i == kDaysInFull ? "\nEarlier game days (--all shows them in full)\n" : "") + render_briefly(day, width);
      }
    }
    bool changed = false;
    for (const ExperimentHistory& experiment : history.experiments) {
      text += "\n" + render_experiment(history, experiment, width, color);
      changed = changed || !experiment.changed.empty();
    }
    if (changed) {
      const std::string advice =
          "The changes shown compare only an experiment's last two runs and may be random variation. To test their "
          "significance over more "
          "runs: ";
      text += "\n" + hanging("", advice + invocation.command("compare A B"), width);
    }
  }
  return text;
}

}  // namespace zq
