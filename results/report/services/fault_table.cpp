#include "results/report/services/fault_table.h"

#include <absl/strings/ascii.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/rounded.h"

namespace zq {
namespace {

constexpr Nanos kLastingRecovery = std::chrono::seconds(10);

std::string describe_missed_stage(const StageResult& result) {
  const double percent = 100 * result.judged.failed_share();
  // Scattered failures may pause just before the end.
  const bool is_back = result.miss == ObjectiveMiss::kLate &&
                       result.stage.from + *result.recovered_after + kLastingRecovery <= result.stage.until;
  const std::string text = is_back       ? "back after " + rounded(*result.recovered_after)
                           : percent < 1 ? "sessions failed"
                                         : fmt::format("{:.0f}% failed", percent);
  return result.stage.has_fault ? text : "healed: " + text;
}

// Wrong writes come first, because no recovery repairs them.
std::string describe_failure_briefly(const SurvivalRun& run) {
  const auto of_service = [&](const ServiceSummary& summary, const std::string& text) {
    return run.services.size() > 1 ? summary.service.name + ": " + text : text;
  };
  for (const ServiceSummary& summary : run.services) {
    if (!run.with_wrong_writes.contains(summary.service.name)) continue;
    const std::size_t lost = summary.write_counts.count(WriteFlaw::kLost);
    return of_service(
        summary, lost > 0 ? plural(lost, "write") + " lost" : plural(summary.write_counts.wrong.size(), "wrong write"));
  }
  for (const AppSummary& summary : run.apps) {
    if (summary.standing == AppSummary::Standing::kFailed) return summary.result.app.name + ": " + summary.cell;
  }
  for (const ServiceSummary& summary : run.services) {
    for (const StageRow& row : summary.rows) {
      if (row.style() == Style::kBad) return of_service(summary, describe_missed_stage(row.result));
    }
    if (summary.write_counts.unanswered > 0) return of_service(summary, "reads failed");
  }
  if (!run.not_restarted.empty()) return *run.not_restarted.begin() + " cannot start";
  return run.not_whole.empty() ? "failed" : *run.not_whole.begin() + " not back";
}

Nanos longest_recovery(const SurvivalRun& run) {
  Nanos longest{};
  for (const ServiceSummary& summary : run.services) {
    for (const StageRow& row : summary.rows) {
      if (!row.result.stage.lacks_store) longest = std::max(longest, row.result.recovered_after.value_or(Nanos{}));
    }
  }
  for (const AppSummary& summary : run.apps) longest = std::max(longest, summary.outage);
  return longest;
}

// Orders the runs of one step from the best to the worst.
std::pair<int, Nanos> severity_of_run(const SurvivalRun& run) {
  if (run.verdict == RunVerdict::kPassed) return {0, longest_recovery(run)};
  return {run.verdict != RunVerdict::kFailed ? 2 : run.accepted.empty() ? 3 : 1, Nanos{}};
}

std::string name_of_row(const SurvivalRun& run) {
  if (!run.failover.empty()) return run.fault + ", " + run.label;
  return run.other.empty() ? run.fault : run.fault + " to " + run.other;
}

// Returns "lossy in a and b; gray in a".
std::string list_cases(const std::vector<const SurvivalRun*>& runs) {
  std::vector<std::string> faults, parts;
  for (const SurvivalRun* run : runs) add_once(faults, run->failover.empty() ? run->fault : run->failover);
  for (const std::string& fault : faults) {
    std::vector<std::string> places;
    for (const SurvivalRun* run : runs) {
      if ((run->failover.empty() ? run->fault : run->failover) == fault) add_once(places, run->where());
    }
    parts.push_back(fault + " in " + join_and(places));
  }
  return fmt::to_string(fmt::join(parts, "; "));
}

// Runs for which this is equal are explained together. Nodes and numbers differ from zone to zone.
std::string cause_of_run(const SurvivalRun& run) {
  std::string key =
      fmt::format("{} {} {} {}", to_string(run.verdict), run.accepted, run.with_wrong_writes, run.not_restarted.size());
  for (const ExplainedFailure& failure : run.diagnoses) {
    key += " " + failure.diagnosis.service;
    if (!failure.diagnosis.has_cause()) {
      key += " " + run.fault;
      continue;
    }
    const Suspect& suspect = failure.diagnosis.suspects.front();
    key += fmt::format(" {} {} {}", to_string(suspect.kind), suspect.program, suspect.to.port);
  }
  if (run.verdict == RunVerdict::kFailed) return key;
  for (const std::string& note : run.notes) {
    for (const std::string_view word : split(note, ' ')) {
      if (std::ranges::none_of(word, absl::ascii_isdigit)) key += word;
    }
  }
  return key;
}

}  // namespace

Table::Cell cell_of_run(const SurvivalRun& run) {
  if (!run.was_run()) return {"", "not run", run.why_not.empty() ? Style::kWarning : Style::kFaint};
  if (!run.accepted.empty()) return {"", describe_failure_briefly(run) + ", accepted", Style::kWarning};
  if (run.verdict == RunVerdict::kFailed) return {"", describe_failure_briefly(run), Style::kBad};
  if (run.verdict != RunVerdict::kPassed) return {"", std::string(to_string(run.verdict)), Style::kWarning};
  const Nanos recovery = longest_recovery(run);
  return {"", recovery > Nanos{} ? "ok after " + rounded(recovery) : "ok", Style::kGood};
}

SurvivalTable table_of_faults(const Survival& survival) {
  std::vector<std::string> places, names, headings;
  std::map<std::pair<std::string, std::string>, const SurvivalRun*> worst;  // by row and place
  std::map<std::string, std::vector<const SurvivalRun*>> left_out;          // by fault
  for (const SurvivalRun& run : survival.runs) {
    add_once(places, run.place);
    add_once(names, name_of_row(run));
    const SurvivalRun*& shown = worst[{name_of_row(run), run.place}];
    if (shown == nullptr || severity_of_run(run) > severity_of_run(*shown)) shown = &run;
    if (!run.why_not.empty()) left_out[name_of_row(run)].push_back(&run);
    if (headings.empty() && run.services.size() == 1) headings.push_back(run.services.front().heading);
  }
  SurvivalTable table{headings.empty() ? "The worst result of each test" : headings.front()};
  for (const std::string& name : names) {
    std::vector<Table::Cell>& row = table.rows.emplace_back();
    row.emplace_back("fault", name);
    for (const std::string& place : places) {
      const auto found = worst.find({name, place});
      row.push_back(found == worst.end() ? Table::Cell("", "-", Style::kFaint) : cell_of_run(*found->second));
      row.back().title = survival.spec.level() + " " + place;
    }
  }
  for (const auto& [fault, runs] : left_out)
    table.notes.push_back(fmt::format("Not run: {} ({})", list_cases(runs), runs.front()->why_not));
  return table;
}

std::vector<RunGroup> runs_by_cause(const Survival& survival) {
  const bool has_several = survival.faults().size() > 1;
  std::vector<std::vector<const SurvivalRun*>> groups;
  for (const SurvivalRun& run : survival.runs) {
    if (run.id == 0) continue;
    const auto same = std::ranges::find_if(
        groups, [&](const auto& group) { return has_several && cause_of_run(*group.front()) == cause_of_run(run); });
    (same == groups.end() ? groups.emplace_back() : *same).push_back(&run);
  }
  // What has failed matters most.
  if (has_several)
    std::ranges::stable_sort(groups, std::greater{},
                             [](const auto& group) { return severity_of_run(*group.front()).first; });
  std::vector<RunGroup> titled;
  for (const std::vector<const SurvivalRun*>& group : groups) {
    const SurvivalRun& first = *group.front();
    std::string title =
        fmt::format("Run {}, {}{} {}", first.id,
                    has_several && first.fault != survival.spec.noun_of(first) ? first.fault + " in " : "",
                    survival.spec.noun_of(first), first.where());
    if (!first.failover.empty()) title += ", " + first.label;
    if (group.size() > 1) title += fmt::format(" (likewise {})", list_cases({group.begin() + 1, group.end()}));
    titled.push_back({std::move(title), &first});
  }
  return titled;
}

}  // namespace zq
