#include "results/answer/survive_answer.h"

#include <algorithm>

#include "agent/base/list.h"
#include "results/store/recorded_run.h"

namespace zq {

void SurviveAnswer::add_step(const ZoneCase& step, const RecordedRun& recorded, Acceptances accepts) {
  const bool had_fault = std::ranges::any_of(steps, [](const StepResult& of) { return of.fault_lasted > Nanos{}; });
  steps.push_back(StepResult::of(step, recorded, std::move(accepts)));
  if (had_fault || recorded.result.apps.empty()) return;
  workloads.clear();
  for (const AppResult& result : recorded.result.apps)
    workloads.push_back({result.app.name, result.app.services, result.app.is_shared, result.app.has_own_requests});
}

RunVerdict SurviveAnswer::verdict() const {
  for (const RunVerdict worst : {RunVerdict::kFailed, RunVerdict::kAborted, RunVerdict::kInvalid}) {
    if (std::ranges::count(steps, worst, &StepResult::verdict) > 0) return worst;
  }
  return have_all_passed() && doubts().empty() ? RunVerdict::kPassed : RunVerdict::kInconclusive;
}

std::vector<AnswerDoubt> SurviveAnswer::doubts() const {
  std::vector<AnswerDoubt> all;
  if (!have_all_passed()) return all;
  if (!entries_to_lose().empty()) all.push_back(AnswerDoubt::kSparedEntry);
  if (std::ranges::none_of(steps, &StepResult::hit_used_program)) all.push_back(AnswerDoubt::kNothingHit);
  if (!has_real_requests() && !spec.accepts_probes) all.push_back(AnswerDoubt::kOnlyProbes);
  if (!steps_with_waiting().empty()) all.push_back(AnswerDoubt::kProgramWaited);
  if (std::ranges::all_of(steps, &StepResult::lacks_writes)) all.push_back(AnswerDoubt::kNoWrites);
  return all;
}

std::set<std::string> SurviveAnswer::entries_to_lose() const {
  std::set<std::string> nodes = spared_entries;
  for (const StepResult& step : steps)
    std::erase_if(nodes, [&](const auto& node) { return step.balancers.contains(node); });
  return nodes;
}

std::vector<const StepResult*> SurviveAnswer::steps_with_waiting() const {
  std::map<std::string, const StepResult*> last;
  for (const StepResult& step : steps) {
    if (step.fault == ZoneCase::kIsolate) last[step.place + " " + step.failover] = &step;
  }
  std::vector<const StepResult*> found;
  for (const auto& [place, step] : last) {
    if (!step->waiting.empty()) found.push_back(step);
  }
  return found;
}

bool SurviveAnswer::have_all_passed() const {
  const auto passed = std::ranges::count(steps, RunVerdict::kPassed, &StepResult::verdict);
  return passed > 0 && passed == std::ranges::count(steps, "", &StepResult::why_not);
}

bool SurviveAnswer::is_accepted() const {
  return verdict() == RunVerdict::kFailed && std::ranges::all_of(steps, [](const StepResult& step) {
           return step.verdict == RunVerdict::kPassed || !step.accepted.empty() || !step.why_not.empty();
         });
}

const StepResult* SurviveAnswer::step_of(std::int64_t run) const {
  const auto found = std::ranges::find(steps, run, &StepResult::id);
  return found == steps.end() ? nullptr : &*found;
}

std::vector<std::string> SurviveAnswer::faults() const {
  std::vector<std::string> names;
  for (const StepResult& step : steps) add_once(names, step.fault);
  return names;
}

std::vector<std::string> SurviveAnswer::services_without_workload() const {
  std::vector<std::string> names = services;
  for (const TestedWorkload& workload : workloads)
    std::erase_if(names, [&](const std::string& name) { return contains(workload.services, name); });
  return names;
}

std::vector<std::string> SurviveAnswer::only_probed() const {
  std::vector<std::string> names;
  for (const TestedWorkload& workload : workloads) {
    if (!workload.is_shared && !workload.has_own_requests) names.push_back(workload.name);
  }
  return names;
}

bool SurviveAnswer::has_real_requests() const {
  const auto has_own = [](const TestedWorkload& workload) { return !workload.is_shared && workload.has_own_requests; };
  return std::ranges::any_of(workloads, has_own) || !services_without_workload().empty();
}

std::set<std::string> SurviveAnswer::restarted() const {
  std::set<std::string> names;
  for (const StepResult& step : steps) names.insert(step.restarted.begin(), step.restarted.end());
  return names;
}

std::map<std::string, std::vector<std::string>> SurviveAnswer::leaders_never_lost() const {
  std::map<std::string, std::vector<std::string>> spared;
  for (const StepResult& step : steps) {
    for (const auto& [system, node] : step.leaders) add_once(spared[system], step.fault);
  }
  for (const StepResult& step : steps) {
    for (const std::string& system : step.leaders_hit()) std::erase(spared[system], step.fault);
  }
  std::erase_if(spared, [](const auto& entry) { return entry.second.empty(); });
  return spared;
}

}  // namespace zq
