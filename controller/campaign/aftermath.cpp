#include "controller/campaign/aftermath.h"

#include "agent/base/list.h"
#include "results/store/recorded_run.h"
#include "results/traffic/risks.h"
#include "results/verdict/busy_machine.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/verdict.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

std::string text_of_first(const Findings& findings, const std::vector<FindingCode>& codes) {
  for (const RunFinding& finding : findings.all()) {
    if (contains(codes, finding.code)) return finding.text;
  }
  return "";
}

std::string find_unhealed(const Findings& findings, const std::vector<ProcessRecord>& steps) {
  // A run that ended early has no findings about its agents' steps.
  for (const ProcessRecord& step : steps) {
    // What a failed hook has set in motion is unknown, even after its undo.
    if ((step.heals || (!step.by_agent && step.began_mono_ns)) && !step.error.empty())
      return fmt::format("the action '{}' on {} failed: {}", step.step, step.node, step.error);
  }
  // A failed step may be a restart or the undo of a hook. A failed store may have lost any of the other findings.
  return text_of_first(findings, {FindingCode::kHealFailed, FindingCode::kNotRestored, FindingCode::kStepFailed,
                                  FindingCode::kStoreFailed});
}

std::string find_safety_violation(const RunResult& result) {
  for (const ServiceResult& of : result.services) {
    if (fails_by_writes(of.service, of.writes))
      return of.service.name + ": " + describe_writes(of.service, of.writes).front();
  }
  for (const InvariantViolation& violation : result.invariants.violations) {
    if (type_of(violation.code).of == InvariantClass::kSafety) return violation.text;
  }
  return "";
}

std::string find_app_not_back(const RecordedRun& recorded) {
  for (const AppResult& result : recorded.result.apps) {
    if (result.stages.empty() || result.stages.back().stage.has_fault) continue;
    const AppStage& last = result.stages.back();
    if (is_failure(last.outcome)) return fmt::format("{}: {}", result.app.name, explain_app_stage(result.app, last));
  }
  return "";
}

std::string find_service_not_back(const RunResult& result) {
  for (const ServiceResult& of : result.services) {
    if (!of.stages.empty() && !of.stages.back().stage.has_fault && of.stages.back().miss == ObjectiveMiss::kNoRecovery)
      return of.service.name + " did not recover";
  }
  return "";
}

// Outside `survive`, only a replica that stays apart matters, as it may hold other data.
std::string find_program_not_back(const RecordedRun& recorded) {
  for (const Check& check : recorded.verdicts) {
    // The check of the whole cluster is undecided if samples are missing, which shows no damage.
    if (check.question == Question::kWhole && !check.is_confirmed() &&
        std::ranges::contains(recorded.nodes, check.subject, &NodeRecord::name))
      return fmt::format("{}: {}", check.subject, check.evidence);
  }
  if (std::ranges::none_of(recorded.plan.services, &PlannedService::checks_writes) || recorded.run.end_cause) return "";
  const std::set<Risk> apart = find_servers_apart(recorded);
  return apart.empty() ? "" : apart.begin()->text();
}

}  // namespace

std::string find_damage(const Findings& findings, const Invariants& invariants) {
  for (const InvariantViolation& violation : invariants.violations) {
    if (violation.code == Invariant::kProcessCrashed || type_of(violation.code).of == InvariantClass::kDamage)
      return violation.text;
  }
  return text_of_first(
      findings, {FindingCode::kNotSteady, FindingCode::kNotReady, FindingCode::kHealFailed, FindingCode::kNotRestored,
                 FindingCode::kAgentLost, FindingCode::kWritersStoppedEarly});
}

bool was_machine_busy(const RecordedRun& recorded) {
  for (const VerdictCode code : kCodesOfBusyMachine) {
    if (std::ranges::count(recorded.verdicts, code, &Check::code) > 0) return true;
  }
  return !times_of_starvation(recorded.series, recorded.requests).empty();
}

Invariants unintended_invariants(const RecordedRun& recorded) {
  Invariants invariants = recorded.result.invariants;
  if (has_event(recorded.events, EventKind::kRateTest)) {
    std::erase_if(invariants.violations,
                  [](const InvariantViolation& violation) { return violation.code == Invariant::kUnhealthyAtEnd; });
  }
  return invariants;
}

Aftermath aftermath_of(const RecordedRun& recorded) {
  const Findings findings = findings_in(recorded.events);
  std::string damage = find_damage(findings, unintended_invariants(recorded));
  if (damage.empty()) damage = find_program_not_back(recorded);
  return {.unhealed = find_unhealed(findings, recorded.processes),
          .damage = damage.empty() ? find_app_not_back(recorded) : damage,
          .violation = find_safety_violation(recorded.result),
          .outage = has_event(recorded.events, EventKind::kRateTest) ? "" : find_service_not_back(recorded.result)};
}

Aftermath read_aftermath(const Store& store, RunId run) {
  const Result<RecordedRun> recorded = RecordedRun::load(store, run, is_used_by_result);
  return recorded ? aftermath_of(*recorded) : Aftermath{.unhealed = recorded.error().message};
}

}  // namespace zq
