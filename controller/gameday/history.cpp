#include "controller/gameday/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <filesystem>
#include <map>

#include "agent/base/list.h"
#include "controller/gameday/summary.h"
#include "controller/gameday/timer_units.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "results/compare/compared_runs.h"
#include "results/report/report.h"
#include "results/report/verdict_text.h"

namespace zq {
namespace {

using comparison::Quantity;
using comparison::Value;

std::string describe_quantity_value(const Value& value, const Quantity& quantity) {
  if (!value.value) return "not within " + rounded(from_seconds(*value.not_within));
  if (quantity.unit == "s") {
    return (value.record_ended ? "at least " : "") + rounded(from_seconds(*value.value));
  }
  const std::string number = fmt::format("{:.3g}", *value.value);
  return quantity.unit.empty() ? number : number + " " + quantity.unit;
}

// Describes how a measurement changed between two runs. Returns nothing if it is unknown or within the tolerance.
std::optional<std::string> difference(const Quantity& quantity, const Value& before, const Value& after) {
  const auto is_known = [](const Value& value) { return value.value || value.not_within; };
  if (!is_known(before) || !is_known(after)) return std::nullopt;
  if (quantity.yes_or_no) {
    if (before.value == after.value) return std::nullopt;
    return fmt::format("{}: {}", quantity.title, after.value == 0 ? "is met again" : "is no longer met");
  }
  if (before.not_within && after.not_within) return std::nullopt;
  if (before.value && after.value &&
      std::abs(*after.value - *before.value) <=
          std::max(quantity.absolute, quantity.relative * std::abs(*before.value))) {
    return std::nullopt;
  }
  return fmt::format("{}: {}, previously {}", quantity.title, describe_quantity_value(after, quantity),
                     describe_quantity_value(before, quantity));
}

std::vector<std::string> changes_between_runs(const Store& store, RunId before, RunId after) {
  const std::array sides{std::to_string(before), std::to_string(after)};
  const auto compared = comparison::compare_runs(store, sides);
  if (!compared) return {compared.error().message};
  if (compared->experiments.empty()) {
    return {compared->not_compared.size() > 1 ? "the experiment file changed, so the last two runs cannot be compared"
                                              : compared->not_compared.front().why};
  }
  std::vector<std::string> changes;
  for (const comparison::ComparedQuantity& quantity : compared->experiments.front().quantities) {
    if (auto text = difference(quantity.quantity, quantity.sides[0].front(), quantity.sides[1].front())) {
      changes.push_back(std::move(*text));
    }
  }
  return changes;
}

// Finds or creates the history of each listed experiment. An experiment that is listed twice has two histories.
class Histories {
 public:
  explicit Histories(std::vector<ExperimentHistory>& all) : all_(all) {}

  ExperimentHistory& next(const std::string& name) {
    const std::size_t turn = turns_[name]++;
    const auto known = std::ranges::find_if(
        all_, [&](const ExperimentHistory& history) { return history.name == name && history.turn == turn; });
    if (known != all_.end()) return *known;
    all_.emplace_back().name = name;
    all_.back().turn = turn;
    return all_.back();
  }

 private:
  std::vector<ExperimentHistory>& all_;
  std::map<std::string, std::size_t> turns_;
};

void add_trials(GameDayHistory& history) {
  for (auto day = history.days.rbegin(); day != history.days.rend(); ++day) {
    Histories histories(history.experiments);
    for (const GameDayExperimentRecord& record : day->experiments) {
      ExperimentHistory& experiment = histories.next(record.name);
      experiment.title = record.title;
      experiment.caveat = record.caveat;
      if (!experiment.planned_wall_ns) experiment.planned_wall_ns = day->started_wall_ns;
      if (!record.began_wall_ns || !record.verdict || *record.verdict == RunVerdict::kRunning) {
        experiment.under_way = experiment.under_way || day->end == GameDayEnd::kRunning;
        continue;
      }
      experiment.trials.push_back({*record.began_wall_ns, *record.verdict, record.run, record.reason});
    }
  }
}

void assess_trials(ExperimentHistory& experiment, const Store& store, std::int64_t now, Nanos overdue) {
  std::vector<Trial> valid_trials;
  std::ranges::copy_if(experiment.trials, std::back_inserter(valid_trials),
                       [](const Trial& trial) { return says_something(trial.verdict); });
  const auto since = valid_trials.empty() ? experiment.planned_wall_ns : std::optional(valid_trials.back().at_wall_ns);
  experiment.overdue = experiment.line > 0 && !experiment.under_way && since && now - *since > overdue.count();
  std::erase_if(valid_trials, [](const Trial& trial) { return !trial.run; });
  if (valid_trials.size() < 2) return;
  experiment.changed =
      changes_between_runs(store, *valid_trials[valid_trials.size() - 2].run, *valid_trials.back().run);
}

// Returns the names under which an entry's runs are recorded. The history reads no cluster file, so the steps of
// `survive` are those of the latest game day.
std::vector<std::string> recorded_names(const GameDayExperiment& listed, const GameDayHistory& history) {
  if (!listed.survive) return {listed.run};
  const SurviveSpec& spec = *listed.survive;
  const std::string fault = std::filesystem::path(spec.faults.front()).stem();
  const std::string start = fault == SurviveSpec::kAll ? spec.command() + "-" : spec.name_for({"", fault});
  std::vector<std::string> names;
  if (!history.days.empty()) {
    for (const GameDayExperimentRecord& record : history.days.front().experiments) {
      const auto is_there = [&](const std::string& zone) {
        return (record.name + "-").find("-zone-" + zone + "-") != std::string::npos;
      };
      const bool is_chosen = spec.zones.empty() || spec.regions || std::ranges::any_of(spec.zones, is_there);
      if (record.name.starts_with(start) && is_chosen) add_once(names, record.name);
    }
  }
  if (names.empty()) names.push_back(start + "*");
  return names;
}

// Adds the titles, hypotheses and lessons from the current game day file.
void read_file_of(GameDayHistory& history) {
  const auto day = read_game_day(history.path);
  if (!day) {
    history.unread = day.error().message;
    return;
  }
  history.title = day->title;
  history.timezone = day->timezone;
  Histories histories(history.experiments);
  for (const GameDayExperiment& listed : day->experiments) {
    for (const std::string& name : recorded_names(listed, history)) {
      ExperimentHistory& experiment = histories.next(name);
      experiment.title = name;
      experiment.hypothesis = listed.hypothesis;
      experiment.learned = listed.learned;
      experiment.line = listed.position.line;
    }
  }
}

// Returns whether the game day belongs to this history. A renamed file is matched by its title.
bool is_of(const GameDayRecord& day, const GameDayHistory& history) {
  std::error_code error;
  return day.path == history.path || (day.title == history.title && !std::filesystem::exists(day.path, error));
}

}  // namespace

Result<std::vector<GameDayHistory>> game_day_histories(const Store& store, const std::optional<std::string>& path,
                                                       std::int64_t now_wall_ns, Nanos overdue) {
  ZQ_TRY(std::vector<GameDayRecord> days, game_days(store));
  std::vector<GameDayHistory> histories;
  if (path) {
    GameDayHistory& only = histories.emplace_back();
    only.path = game_day_path(*path);
    if (const auto day = read_game_day(only.path)) only.title = day->title;
  }
  for (GameDayRecord& day : days) {
    auto same = std::ranges::find_if(histories, [&](const GameDayHistory& history) { return is_of(day, history); });
    if (same == histories.end()) {
      if (path) continue;
      histories.emplace_back().path = day.path;
      same = std::prev(histories.end());
    }
    if (same->days.empty()) {
      same->title = day.title;
      same->timezone = day.timezone;
    }
    same->days.push_back(std::move(day));
  }
  for (GameDayHistory& history : histories) {
    read_file_of(history);
    if (history.days.empty() && !history.unread.empty()) {
      return fail(ErrorCode::kInput, "{}", history.unread);
    }
    add_trials(history);
    for (ExperimentHistory& experiment : history.experiments) {
      assess_trials(experiment, store, now_wall_ns, overdue);
    }
  }
  return histories;
}

nlohmann::json histories_json(const Store& store, const std::vector<GameDayHistory>& histories) {
  using nlohmann::json;
  json document = json::array();
  for (const GameDayHistory& history : histories) {
    json days = json::array(), experiments = json::array();
    for (const GameDayRecord& day : history.days) days.push_back(game_day_json(store, day));
    for (const ExperimentHistory& experiment : history.experiments) {
      json trials = json::array();
      for (const Trial& trial : experiment.trials) {
        trials.push_back({{"at", format_wall(trial.at_wall_ns)},
                          {"verdict", to_string(trial.verdict)},
                          {"run", trial.run ? json(*trial.run) : json(nullptr)}});
      }
      experiments.push_back({{"name", experiment.name},
                             {"title", experiment.title},
                             {"caveat", experiment.caveat},
                             {"trials", std::move(trials)},
                             {"changed", experiment.changed},
                             {"hypothesis", experiment.hypothesis},
                             {"learned", experiment.learned},
                             {"overdue", experiment.overdue}});
    }
    document.push_back({{"title", history.title},
                        {"path", history.path},
                        {"timezone", history.timezone},
                        {"unread", history.unread},
                        {"days", std::move(days)},
                        {"experiments", std::move(experiments)}});
  }
  return document;
}

}  // namespace zq
