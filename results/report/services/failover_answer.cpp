#include "results/report/services/failover_answer.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/rounded.h"
#include "results/report/services/fault_table.h"

namespace zq {
namespace {

constexpr std::size_t kHarmfulCutsShown = 4;

std::string as_sentence(std::string text) {
  if (text.starts_with("a ")) text.front() = 'A';  // the name of a service keeps its case
  return text;
}

using FailoverFilter = std::function<bool(const StepResult&)>;

// Returns "when db or cache fails over" for the steps that `is_meant` accepts, or nothing if there is none.
std::string when_stores_fail_over(const SurviveAnswer& answer, const FailoverFilter& is_meant) {
  std::vector<std::string> stores;
  for (const StepResult& step : answer.steps) {
    if (is_meant(step)) add_once(stores, step.place);
  }
  return stores.empty() ? "" : fmt::format("when {} fails over", join_or(stores));
}

// Adds a sentence for those that `names_in` returns for the same stores.
void add_claims(const SurviveAnswer& answer, const std::function<std::set<std::string>(const StepResult&)>& names_in,
                const char* of_one, const char* of_several, std::vector<std::string>& claims) {
  std::set<std::string> names;
  for (const StepResult& step : answer.steps) names.merge(names_in(step));
  std::map<std::string, std::vector<std::string>> by_stores;
  for (const std::string& name : names) {
    const auto has_it = [&](const StepResult& step) { return names_in(step).contains(name); };
    by_stores[when_stores_fail_over(answer, has_it)].push_back(name);
  }
  for (const auto& [when, who] : by_stores)
    claims.push_back(fmt::format("{} {} {}", some_names(who), who.size() == 1 ? of_one : of_several, when));
}

std::string headline_of_failed_failovers(SurviveAnswer answer) {
  const char* const known = answer.is_accepted() ? "; that is known and accepted" : "";
  std::vector<std::string> claims;
  std::erase_if(answer.steps, [&](const StepResult& step) {
    if (!step.harmful_cuts.empty()) add_once(claims, step.harmful_cuts.front().first);
    return !step.harmful_cuts.empty();
  });
  add_claims(answer, &StepResult::with_wrong_writes, "has wrong data", "have wrong data", claims);
  // A service that has failed matters more than what is left of its programs.
  const auto not_recovered = [&](const StepResult& step) -> std::set<std::string> {
    if (step.verdict != RunVerdict::kFailed) return {};
    if (!step.failed.empty() || !step.with_wrong_writes.empty()) return step.failed;
    return step.not_whole.empty() ? std::set{answer.cluster} : step.not_whole;
  };
  add_claims(answer, not_recovered, "does not recover", "do not recover", claims);
  return fmt::format("{}{}", fmt::join(claims, "; "), known);
}

// More digits would suggest that the kernel's timers are exact.
std::string roughly(Nanos time) {
  using std::chrono::hours, std::chrono::minutes;
  if (time < std::chrono::seconds(100)) return fmt::format("{:.0f} s", to_seconds(time));
  if (time < minutes(100)) return fmt::format("{} min", std::chrono::round<minutes>(time).count());
  return fmt::format("{} h", std::chrono::round<hours>(time).count());
}

// Returns that of the service that takes longest, or null.
const RecoveryForecast* worst_forecast(const SurvivalRun& run) {
  const auto time_of = [](const RecoveryForecast& forecast) { return forecast.after.value_or(Nanos::max()); };
  return run.forecasts.empty() ? nullptr : &*std::ranges::max_element(run.forecasts, {}, time_of);
}

std::string describe_forecast(const RecoveryForecast& forecast) {
  if (!forecast.after) return "only after a restart";
  return fmt::format("{} {}, when TCP gives up", forecast.is_minimum ? "at least" : "about", roughly(*forecast.after));
}

// Returns the stage that begins with the store's return, or null.
const StageResult* after_return(const ServiceSummary& summary) {
  const auto found =
      std::ranges::find(summary.rows, false, [](const StageRow& row) { return row.result.stage.lacks_store; });
  return found == summary.rows.end() ? nullptr : &found->result;
}

// Returns the longest time to recover after the store's return, or nothing if a service has none.
std::optional<Nanos> time_to_work_again(const SurvivalRun& run) {
  Nanos longest{};
  for (const ServiceSummary& summary : run.services) {
    const StageResult* const back = after_return(summary);
    if (back == nullptr || !back->recovered_after ||
        (back->outcome != ObjectiveOutcome::kMet && back->miss != ObjectiveMiss::kLate))
      return std::nullopt;
    longest = std::max(longest, *back->recovered_after);
  }
  return longest;
}

// The heal resets the connections to a real store, so there is no forecast. Returns nothing if no service was still
// failing by then.
std::string describe_wait_for_reset(const SurvivalRun& run) {
  for (const ServiceSummary& summary : run.services) {
    const StageResult* const back = after_return(summary);
    if (back == nullptr || !back->stage.has_fault || back->outcome != ObjectiveOutcome::kMissed) continue;
    const bool has_helped = summary.rows.back().result.outcome == ObjectiveOutcome::kMet;
    return fmt::format("not within {}{}", rounded(summary.service.objective.recover_within),
                       has_helped ? "; a reset helped" : "");
  }
  return "";
}

// Returns the run as if it had only that service, unless its verdict is about something else.
SurvivalRun part_of_service(SurvivalRun run, const std::string& service) {
  const bool is_about_services = !run.failed.empty() || !run.with_wrong_writes.empty();
  const auto is_other = [&](const std::string& name) { return name != service; };
  std::erase_if(run.services, [&](const ServiceSummary& summary) { return is_other(summary.service.name); });
  std::erase_if(run.forecasts, [&](const RecoveryForecast& forecast) { return is_other(forecast.service); });
  if (!run.failed.contains(service) && !run.with_wrong_writes.contains(service)) run.harmful_cuts.clear();
  std::erase_if(run.failed, is_other);
  std::erase_if(run.with_wrong_writes, is_other);
  if (run.verdict != RunVerdict::kFailed || !is_about_services || !run.failed.empty() || !run.with_wrong_writes.empty())
    return run;
  const bool has_met = time_to_work_again(run) && run.services.size() == 1 &&
                       std::ranges::all_of(run.services.front().rows, [](const StageRow& row) {
                         return row.is_expected || row.result.outcome == ObjectiveOutcome::kMet;
                       });
  run.verdict = has_met ? RunVerdict::kPassed : RunVerdict::kInconclusive;
  run.accepted.clear();
  return run;
}

}  // namespace

std::string describe_untested_failovers(const SurviveAnswer& answer) {
  std::vector<std::string> cases;
  for (const StepResult& step : answer.steps) {
    if (step.label.empty() || (!step.lacks_writes && step.why_not.empty())) continue;
    const bool is_with_zone = !step.failover.empty();
    add_once(cases, fmt::format("{} for {}{}", is_with_zone ? step.failover : step.fault,
                                is_with_zone ? join_and(step.stores) : step.place,
                                step.lacks_writes ? " (the requests write nothing to it)" : ""));
  }
  return cases.empty() ? "" : "; not tested: " + join_and(cases);
}

std::string headline_of_failovers(const SurviveAnswer& answer) {
  if (answer.verdict() == RunVerdict::kFailed) return headline_of_failed_failovers(answer);
  const std::string who = join_and(answer.services) + (answer.services.size() == 1 ? " recovers " : " recover ");
  const auto is_open = [](const StepResult& step) {
    return step.why_not.empty() && step.verdict != RunVerdict::kPassed;
  };
  const std::string open = when_stores_fail_over(answer, is_open);
  const std::string all = when_stores_fail_over(answer, [](const StepResult& step) { return step.why_not.empty(); });
  if (answer.faults() == std::vector<std::string>{FailoverSpec::kLostMessage}) {
    return fmt::format("{}{} its writes if a single message is lost",
                       answer.verdict() == RunVerdict::kPassed ? "" : "cannot tell whether ",
                       join_and(answer.services) + (answer.services.size() == 1 ? " keeps" : " each keep")) +
           describe_untested_failovers(answer);
  }
  if (answer.verdict() != RunVerdict::kPassed) return "cannot tell whether " + who + (open.empty() ? all : open);
  return who + all + describe_untested_failovers(answer);
}

Table::Cell cell_of_failover(const SurvivalRun& run) {
  if (run.lacks_writes) return {"", "not tested: nothing is written", Style::kWarning};
  Table::Cell cell = cell_of_run(run);
  if (run.cuts > 0 || !run.harmful_cuts.empty()) {
    if (run.verdict == RunVerdict::kPassed) cell.text = "each of " + plural(run.cuts, "cut");
    if (!run.harmful_cuts.empty())
      cell.text = fmt::format("{} of {} did harm", run.harmful_cuts.size(),
                              plural(std::max(run.cuts, run.harmful_cuts.size()), "cut"));
    return cell;
  }
  const std::optional<Nanos> time = time_to_work_again(run);
  if (run.verdict == RunVerdict::kPassed && time) cell.text = *time > Nanos{} ? rounded(*time) : "at once";
  if (run.verdict != RunVerdict::kFailed || !run.with_wrong_writes.empty() || run.failed.empty()) return cell;
  const RecoveryForecast* const forecast = worst_forecast(run);
  const std::string text = forecast != nullptr ? describe_forecast(*forecast)
                           : time              ? rounded(*time) + ", too late"
                                               : describe_wait_for_reset(run);
  if (text.empty()) return cell;
  cell.text = text;
  if (forecast != nullptr && run.services.size() > 1) cell.text = forecast->service + ": " + cell.text;
  if (!run.accepted.empty()) cell.text += "; accepted";
  return cell;
}

SurvivalTable table_of_failovers(const Survival& survival) {
  const auto measured =
      std::ranges::find(survival.runs, 1U, [](const SurvivalRun& run) { return run.services.size(); });
  SurvivalTable table{measured == survival.runs.end() ? "Each service must meet its objective"
                                                      : measured->services.front().heading};
  const bool has_times = !survival.spec.failover->away;
  // A namespace has too many services for a row each, and its workloads answer for them.
  const bool by_service = survival.services.size() > 1 && survival.workloads.empty();
  for (const SurvivalRun& run : survival.runs) {
    for (const std::string& service : by_service ? survival.services : std::vector<std::string>(1)) {
      std::vector<Table::Cell>& row = table.rows.emplace_back();
      row.emplace_back("store", run.place);
      row.emplace_back("failover", run.label);
      row.emplace_back("like", run.like.empty() ? "-" : fmt::to_string(fmt::join(run.like, ", ")));
      if (has_times) row.emplace_back("away", run.fault_lasted > Nanos{} ? rounded(run.fault_lasted) : "-");
      if (by_service) row.emplace_back("service", service);
      row.push_back(cell_of_failover(by_service ? part_of_service(run, service) : run));
      row.back().title = "requests work again after";
    }
    if (!run.why_not.empty())
      table.notes.push_back(fmt::format("Not run: {} for {} ({})", run.fault, run.place, run.why_not));
    for (const auto& [harm, cut] : run.harmful_cuts | std::views::take(kHarmfulCutsShown))
      add_once(table.notes, fmt::format("{}. To repeat only that, add --cut {}", as_sentence(harm), cut));
    if (run.harmful_cuts.size() > kHarmfulCutsShown)
      table.notes.push_back(
          fmt::format("{} more did harm; --json lists all.", run.harmful_cuts.size() - kHarmfulCutsShown));
  }
  if (std::ranges::any_of(survival.runs, [](const SurvivalRun& run) { return !run.forecasts.empty(); })) {
    table.notes.emplace_back(
        "After a failure, the kernel's timers were made to expire early. A timer of the program itself, such as a "
        "pool's maximum age, may help sooner; --measure waits for it.");
  }
  return table;
}

VerdictScope scope_of_failovers(const Survival& survival) {
  VerdictScope scope;
  std::vector<std::string> stores;
  std::set<Nanos> times;
  std::vector<std::string> cuts;
  for (const SurvivalRun& run : survival.runs) {
    if (run.cuts > 0) add_once(cuts, fmt::format("{} with {}", plural(run.cuts, "lost message"), run.place));
    if (run.cuts > 0)
      add_once(scope.not_checked,
               std::string("a lost reply after which the store closes the connection in good order"));
    if (run.skipped_cuts > 0)
      add_once(
          scope.not_checked,
          fmt::format("most messages with {} in silence, as its client did not give up on one within 10 s", run.place));
    if (run.fault_lasted == Nanos{}) continue;
    add_once(stores, run.place);
    times.insert(run.fault_lasted);
    if (run.has_real_store) scope.merge({.never_lost = run.scope.never_lost});
    for (const std::string& call : run.scope.blocked) add_once(scope.blocked, call);
  }
  for (const auto& [what, why] : survival.not_judged) scope.not_judged.push_back(fmt::format("{} ({})", what, why));
  if (stores.empty()) {
    scope.tested = cuts.empty() ? "nothing, as no failover took place" : join_and(cuts) + ", one in each journey";
    return scope;
  }
  const std::string longest = times.size() > 1 ? " to " + rounded(*times.rbegin()) : "";
  const bool are_real = std::ranges::all_of(survival.runs, &SurvivalRun::has_real_store);
  scope.tested =
      fmt::format("imitated failovers of {}, away for {}{} each time. The times count from when the store is back{}",
                  join_and(stores), rounded(*times.begin()), longest,
                  are_real ? "" : ", and the old answer for its name has expired");
  if (!cuts.empty()) scope.tested += ". Also " + join_and(cuts);
  scope.not_checked.emplace_back("the loss of a zone (zonequake survive)");
  if (survival.verdict() == RunVerdict::kFailed) return scope;
  scope.not_checked.emplace_back("what these requests did not use");
  if (are_real) scope.not_checked.emplace_back("whether workers recover before the heal resets their connections");
  scope.not_checked.emplace_back(
      std::ranges::any_of(survival.services, [&](const std::string& name) { return survival.has_writes(name); })
          ? "writes that a real replica would not have got in time"
          : "whether writes are kept (zonequake help steps)");
  return scope;
}

}  // namespace zq
