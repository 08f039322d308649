#include "results/answer/step_result.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "results/records/roles.h"
#include "results/store/recorded_run.h"
#include "results/traffic/request_paths.h"
#include "results/traffic/risks.h"
#include "results/verdict/services/cuts.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/services/suite.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

std::multimap<std::string, std::string> leaders_at(const RecordedRun& recorded, std::int64_t mono_ns) {
  std::multimap<std::string, std::string> leaders;
  for (const HeldRole& role : roles_at(recorded.series, mono_from_ns(mono_ns))) {
    if (role.instances == 0) leaders.emplace(role.subject, role.place);
  }
  return leaders;
}

Nanos length_of_faults(const RecordedRun& recorded) {
  const std::vector<ServiceStage> stages = stages_of_run(recorded.result);
  Nanos length{};
  for (const ServiceStage& stage : stages) {
    if (stage.has_fault) length = stage.until - stages.front().from;
  }
  if (std::ranges::contains(recorded.plan.faults, 0, &RecordedFault::outage_ns)) return length;
  // The stages of a failover go on after the store is back.
  for (const RecordedFault& fault : recorded.plan.faults)
    length = std::min({length, Nanos{fault.until_ns}, Nanos{fault.from_ns + fault.outage_ns}});
  return length;
}

// A workload answers for the services that lead to it.
void add_refuted_check(const RecordedRun& recorded, const Check& check, StepResult& step) {
  if (check.question == Question::kWrites) {
    // Reads that fail are an outage, and say nothing about the data.
    (check.code == VerdictCode::kViolated ? step.with_wrong_writes : step.failed).insert(check.subject);
    return;
  }
  if (check.question == Question::kWhole) {
    step.not_whole.insert(check.subject);
    return;
  }
  if (is_about_suite(check)) {
    step.failed.insert(kSuiteName);
    return;
  }
  if (check.question == Question::kRestarted) step.not_restarted.insert(check.subject);
  bool has_workload = false;
  for (const AppResult& result : recorded.result.apps) {
    if (!is_about_workload(check, result.app)) continue;
    has_workload = true;
    if (recorded.run.verdict != RunVerdict::kInvalid) step.failed.insert(result.app.name);
  }
  if (!has_workload && check.kind == CheckKind::kService) step.failed.insert(check.subject);
}

// Returns the user's reason, unless anything else is refuted or undecided. An instance belongs to no one service.
std::string reason_for_all(const RecordedRun& recorded, const StepResult& step) {
  if (step.verdict != RunVerdict::kFailed || step.accepts.empty() || !step.undeclared.empty()) return "";
  // Such a finding would keep the rest from passing, so what has held is undecided too.
  const bool is_in_doubt = recorded.findings().has(FindingEffect::kInconclusive);
  std::vector<std::string> reasons;
  for (const Check& check : recorded.verdicts) {
    if (check.is_confirmed() && !is_in_doubt) continue;
    const bool is_of_instance = check.question == Question::kRestarted || check.question == Question::kWhole;
    const auto reason = is_of_instance ? step.accepts.begin() : step.accepts.find(check.subject);
    if (check.kind != CheckKind::kService || check.question == Question::kWrites || reason == step.accepts.end())
      return "";
    add_once(reasons, reason->second);
  }
  return fmt::to_string(fmt::join(reasons, "; "));
}

std::set<std::string> services_with_missing_writes(const RecordedRun& recorded) {
  std::set<std::string> names;
  for (const ServiceResult& result : recorded.result.services) {
    if (result.writes.has_missing()) names.insert(result.service.name);
  }
  return names;
}

void add_cuts(const RecordedRun& recorded, StepResult& step) {
  for (const MessageCut& cut : recorded.cuts) {
    if (cut.outcome == MessageCut::Outcome::kLanded) ++step.cuts;
    if (cut.outcome == MessageCut::Outcome::kSkipped) ++step.skipped_cuts;
  }
  if (step.verdict != RunVerdict::kFailed) return;
  for (const HarmfulCut& harmful : harmful_cuts(recorded))
    step.harmful_cuts.emplace_back(harmful.text(step.place), step.place + ":" + harmful.cut.choice.to_string());
}

}  // namespace

StepResult StepResult::of(const ZoneCase& step, const RecordedRun& recorded, Acceptances accepts) {
  const RunRecord& run = recorded.run;
  StepResult result{step, run.id, run.verdict, run.started_wall_ns};
  result.is_unfit = run.end_cause == FindingCode::kExperimentUnfit;
  result.accepts = std::move(accepts);
  for (const Check& check : recorded.verdicts) {
    if (check.question == Question::kRestarted) result.restarted.insert(check.subject);
    if (check.is_refuted()) add_refuted_check(recorded, check, result);
  }
  if (!result.with_wrong_writes.empty()) result.with_missing_writes = services_with_missing_writes(recorded);
  result.undeclared = recorded.result.scope.undeclared;
  result.accepted = reason_for_all(recorded, result);
  result.spared_nodes = std::ranges::any_of(recorded.findings().nodes(FindingCode::kNeverLost),
                                            [](const std::string& node) { return !node.empty(); });
  add_cuts(recorded, result);
  const std::vector<FindingCode> codes = recorded.findings().codes();
  result.lacks_writes = run.verdict == RunVerdict::kPassed && result.cuts == 0 &&
                        (contains(codes, FindingCode::kNothingWritten) || contains(codes, FindingCode::kNoExchange));
  result.fault_lasted = length_of_faults(recorded);
  if (!run.fault_mono_ns) return result;
  for (const RecordedFault& fault : recorded.plan.faults) {
    result.nodes.insert(fault.lost.begin(), fault.lost.end());
    result.nodes.insert(fault.degraded.begin(), fault.degraded.end());
    if (!step.other.empty()) result.nodes.insert(fault.nodes.begin(), fault.nodes.end());
  }
  result.leaders = leaders_at(recorded, *run.fault_mono_ns);
  result.last_leaders = leaders_at(recorded, recorded.end_of_phases_mono_ns());
  const std::vector<Risk> risks = find_risks(recorded);
  result.needs_longer = std::ranges::any_of(risks, &Risk::may_fail_later);
  if (!risks.empty() && risks.front().kind == RiskKind::kOnlyWaited) result.waiting = risks.front().text();
  const FailureScene scene = scene_after_heal(recorded);
  result.hit_used_program = has_hit_used_program(recorded, scene) || result.cuts > 0;
  result.balancers = find_balancers(recorded, scene);
  return result;
}

std::vector<std::string> StepResult::leaders_hit() const {
  std::vector<std::string> systems;
  for (const auto& [system, node] : leaders) {
    if (nodes.contains(node)) add_once(systems, system);
  }
  return systems;
}

}  // namespace zq
