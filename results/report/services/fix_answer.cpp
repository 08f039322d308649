#include "results/report/services/fix_answer.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/enum_names.h"
#include "results/report/services/failover_answer.h"
#include "results/report/services/fault_table.h"

namespace zq {
namespace {

// `services` are all that have this change.
std::string describe_fix_change(const FixChange& change, const std::string& services) {
  const std::string settings = describe_client_settings(change.settings);
  const std::string start =
      change.stands_in ? "From outside, as no variable can carry the library's remedy: " : "From outside: ";
  switch (change.way) {
    case FixWay::kUrl:
      return fmt::format("{} in {} of {}.", settings, change.variable, services);
    case FixWay::kVariable:
      return fmt::format("{} in the environment of {}.", settings, services);
    case FixWay::kKernelTimers:
      return fmt::format(
          "{}{} for {}. The kernel then ends a connection whose data stays unanswered for 13 s, and a connect after 7 "
          "s, whichever server it is for.",
          start, settings, services);
    case FixWay::kRestart:
      return fmt::format("{}a restart policy for {}. Each exit still fails the requests in progress.", start, services);
    case FixWay::kOldPrimaryCloses:
      break;
  }
  return "Only in the imitation: the old primary closed each connection on which it had refused a write. Your program "
         "has to close those itself.";
}

std::vector<std::string> describe_fix_changes(const std::vector<FixChange>& changes) {
  std::vector<std::string> sentences;
  for (const FixChange& change : changes) {
    std::vector<std::string> services;
    for (FixChange other : changes) {
      const std::string service = std::exchange(other.service, change.service);
      if (other == change) services.push_back(service);
    }
    add_once(sentences, to_plain_text(describe_fix_change(change, join_and(services))));
  }
  return sentences;
}

SurvivalTable table_of_fix(const Survival& before, const Survival& after) {
  SurvivalTable table{before.spec.failover ? "The time until requests work again" : "The result of each test"};
  const auto cell_of = [&](const SurvivalRun& run, const char* title) {
    Table::Cell cell = before.spec.failover ? cell_of_failover(run) : cell_of_run(run);
    cell.title = title;
    return cell;
  };
  for (const SurvivalRun& run : after.runs) {
    const auto is_same_step = [&](const SurvivalRun& other) {
      return before.spec.name_for(other) == before.spec.name_for(run);
    };
    // Of a step's repeats, the one that has failed matters.
    const auto earlier = std::ranges::max_element(before.runs, {}, [&](const SurvivalRun& other) {
      return std::pair(is_same_step(other), other.verdict == RunVerdict::kFailed);
    });
    if (!run.why_not.empty() || earlier == before.runs.end() || !is_same_step(*earlier)) continue;
    table.rows.push_back({{before.spec.level(), run.where()},
                          {before.spec.failover ? "failover" : "fault", run.label.empty() ? run.fault : run.label},
                          cell_of(*earlier, "as it is"),
                          cell_of(run, "with the change")});
  }
  return table;
}

std::string describe_fix_file(const FixTrial& trial) {
  if (trial.file.empty()) return "";
  std::string text = trial.outcome() == FixOutcome::kWouldHelp
                         ? trial.file + " has only the other changes, so it is not enough by itself."
                         : fmt::format("The change is in {}.", trial.file);
  if (!trial.unset.empty())
    text += fmt::format(" In place of each password or token, it has a variable for you to set: {}.",
                        join_and(trial.unset));
  if (std::ranges::any_of(trial.changes, &FixChange::stands_in))
    text += " The library's own remedy was not tried, so repeat the command if you use that instead.";
  return to_plain_text(text);
}

const char* word_of_fix(FixOutcome outcome) {
  switch (outcome) {
    case FixOutcome::kProven:
      return "PROVEN";
    case FixOutcome::kWouldHelp:
      return "WOULD HELP";
    case FixOutcome::kNotEnough:
      return "NOT ENOUGH";
    case FixOutcome::kUndecided:
      break;
  }
  return "INCONCLUSIVE";
}

}  // namespace

std::vector<FixText> describe_fixes(const Survival& survival) {
  std::vector<FixText> texts;
  for (std::size_t i = 0; i < survival.fixes.size(); ++i) {
    const FixTrial& trial = survival.fixes[i];
    const Survival& after = survival.tried.at(i);
    const bool needs_code = trial.outcome() == FixOutcome::kWouldHelp;
    texts.push_back({.outcome = trial.outcome(),
                     .word = word_of_fix(trial.outcome()),
                     .headline = (needs_code ? "with this change in your program, " : "with this change, ") +
                                 (trial.steps.empty() ? "no fault was tried: " + trial.ended : after.headline()),
                     .changes = describe_fix_changes(trial.changes),
                     .table = table_of_fix(survival, after),
                     .file = describe_fix_file(trial)});
  }
  return texts;
}

std::string render_fix(const FixText& fix, std::size_t width, bool color) {
  const Style style = fix.outcome == FixOutcome::kProven      ? Style::kGood
                      : fix.outcome == FixOutcome::kNotEnough ? Style::kBad
                                                              : Style::kWarning;
  std::string text = hanging(fix.word + "  ", fix.headline, width);
  text.replace(0, fix.word.size(), styled(fix.word, style, color));
  text += "\nTried in a copy:\n";
  for (const std::string& change : fix.changes) text += hanging("  - ", change, width);
  if (!fix.table.rows.empty()) text += "\n" + fix.table.heading + ":\n" + fix.table.render(width, color);
  return fix.file.empty() ? text : text + "\n" + hanging("", fix.file, width);
}

nlohmann::json fixes_json(const Survival& survival) {
  nlohmann::json all = nlohmann::json::array();
  for (const auto& [trial, text] : std::views::zip(survival.fixes, describe_fixes(survival))) {
    nlohmann::json changes = nlohmann::json::array(), runs = nlohmann::json::array();
    for (const FixChange& change : trial.changes) {
      changes.push_back({{"way", enum_name(change.way)},
                         {"service", change.service},
                         {"variable", change.variable},
                         {"settings", change.settings}});
    }
    for (const StepResult& step : trial.steps) {
      if (step.id != 0) runs.push_back(step.id);
    }
    all.push_back(
        {{"result", enum_name(text.outcome)},
         {"changes", std::move(changes)},
         {"runs", std::move(runs)},
         {"file", trial.file},
         {"table", text.table.json()},
         {"text", {{"word", text.word}, {"headline", text.headline}, {"changes", text.changes}, {"file", text.file}}}});
  }
  return all;
}

}  // namespace zq
