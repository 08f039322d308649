#include "results/verdict/verdict.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/toml/hint.h"
#include "results/store/recorded_context.h"
#include "results/store/recorded_run.h"
#include "results/verdict/busy_machine.h"
#include "results/verdict/experiment_checks.h"
#include "results/verdict/invariants/invariants.h"
#include "results/verdict/services/cuts.h"
#include "results/verdict/services/restarts.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/services/suite.h"
#include "results/verdict/services/wholeness.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

// Joins the findings with this effect. Only the first of each code is used, so that repeats do not hide another cause.
std::string first_of_each_code(const Findings& findings, FindingEffect effect) {
  std::set<FindingCode> codes;
  std::vector<std::string> texts;
  for (const RunFinding& finding : findings.all()) {
    if (finding.effect() == effect && codes.insert(finding.code).second) texts.push_back(finding.text);
  }
  return fmt::to_string(fmt::join(texts, "; "));
}

// Returns why the observations cannot be attributed to the faults, or an empty text.
std::string why_unproven(const RecordedRun& recorded, const Experiment& experiment, const RunResult& result) {
  Findings all = findings_in(recorded.events);
  for (const FaultProof& proof : result.proofs) {
    if (proof.status != ProofStatus::kUnproven || proof.findings.has(FindingEffect::kUnproven)) continue;
    all.add({FindingCode::kFaultNotHit,
             "no packet counter, and no record of a process being killed, stopped or paused, proves that this fault "
             "took effect: " +
                 proof.name()});
  }
  if (all.has(FindingEffect::kUnproven)) return first_of_each_code(all, FindingEffect::kUnproven);
  const std::vector<PhaseWindow> phases = recorded_context(recorded.run, recorded.phases).phases;
  if (phases.empty()) return "the run has no phases";
  // The run looked for never-healthy checks before its faults, but the expectations may have been edited since.
  const auto unhealthy = find_unhealthy_checks(experiment, recorded.series, phases.front());
  return unhealthy ? unhealthy->text : "";
}

// All that a run is asked. Each line is a pure function of the recording.
std::vector<Check> all_checks(const RecordedRun& recorded, const Experiment& experiment, const RunResult& result,
                              std::span<const KnownDeviation> deviations, bool is_proven) {
  std::vector<Check> checks = check_expectations(recorded, experiment, deviations);
  const auto add = [&](std::vector<Check> more) { std::ranges::move(more, std::back_inserter(checks)); };
  const bool has_failed = is_proven && std::ranges::any_of(checks, &Check::is_refuted);
  add(check_promises(recorded, experiment, result.invariants, has_failed));
  add(check_services(recorded, result.services, experiment.verify.zone_rules));
  if (experiment.expects_restarts) add(check_restarts(recorded));
  if (experiment.cuts) add(check_cuts(recorded));
  add(check_suite(recorded.suite_runs));
  add(check_workloads(recorded, result.apps));
  if (experiment.verify.zone_rules) add(check_wholeness(recorded));
  return checks;
}

// A violation of safety is a fact. Any other miss needs a machine with enough CPU, and a proven fault.
void doubt_miss(const RecordedRun& recorded, bool is_proven, Check& check) {
  if (!check.is_refuted() || check.is_of_safety) return;
  const auto [from, until] = check.needed_cpu.value_or(std::pair<MonoTime, MonoTime>());
  const CpuWait wait{until > from ? waited_for_cpu(recorded.series, from, until) : Nanos{}, until - from};
  if (const auto doubt = doubt_by_busy_machine(wait)) {
    check.decide(doubt->code);
    check.evidence += doubt->remark;
  } else if (!is_proven) {
    check.decide(VerdictCode::kFaultUnproven);
    check.evidence += "; but the run cannot attribute that to the fault";
  }
}

// Returns "refuted: ID, ID" or the like, or nothing if no check has that verdict.
std::string list_checks(std::span<const Check> checks, VerdictKind verdict) {
  std::vector<std::string> ids;
  for (const Check& check : checks) {
    if (check.verdict == verdict) ids.push_back(check.expectation);
  }
  return ids.empty() ? "" : fmt::format("{}: {}", to_string(verdict), fmt::join(ids, ", "));
}

// Applies the rules 3 to 5.
Judgement merge_checks(std::vector<Check> checks, const Findings& findings, const std::string& unproven) {
  if (std::string refuted = list_checks(checks, VerdictKind::kRefuted); !refuted.empty())
    return {RunVerdict::kFailed, std::move(refuted), std::move(checks)};
  std::string doubt = unproven;
  if (doubt.empty()) doubt = list_checks(checks, VerdictKind::kInconclusive);
  if (doubt.empty()) doubt = first_of_each_code(findings, FindingEffect::kInconclusive);
  if (doubt.empty() && checks.empty()) doubt = "the run has no expectation and no service to judge";
  return {doubt.empty() ? RunVerdict::kPassed : RunVerdict::kInconclusive, doubt, std::move(checks)};
}

Judgement judge_whole(const RecordedRun& recorded, const Experiment& experiment,
                      std::span<const KnownDeviation> deviations) {
  RunResult result = evaluate_run(recorded);
  const std::string unproven = why_unproven(recorded, experiment, result);
  std::vector<Check> checks = all_checks(recorded, experiment, result, deviations, unproven.empty());
  for (Check& check : checks) {
    doubt_miss(recorded, unproven.empty(), check);
    check.rules = kJudgeRules;
  }
  Findings findings = findings_in(recorded.events);
  for (const RunFinding& finding : result.scope.findings) findings.add(finding);
  Judgement judgement = merge_checks(std::move(checks), findings, unproven);
  const InvariantViolation* const loss = result.invariants.find(Invariant::kWritesLost);
  if (judgement.verdict == RunVerdict::kPassed && loss != nullptr) judgement.reason = loss->text;
  judgement.result = std::move(result);
  return judgement;
}

// Returns what the record lacks, or an empty text.
std::string damage_of(const RecordedRun& recorded) {
  if (!recorded.plan.unreadable.empty()) {
    return fmt::format("its plan is damaged or from an older version of zonequake (unreadable keys: {})",
                       fmt::join(recorded.plan.unreadable, ", "));
  }
  constexpr std::size_t kPartsNamed = 4;
  return recorded.missing.empty() ? "" : "its record has lost " + join_first(recorded.missing, kPartsNamed);
}

// Missing data can fake a failure as well as hide one, so only what was refuted while the record was whole counts.
Judgement judge_damaged(const RecordedRun& recorded, const std::string& damage) {
  if (recorded.run.verdict == RunVerdict::kFailed)
    return {RunVerdict::kFailed, recorded.run.reason, recorded.verdicts, damage};
  return {RunVerdict::kInconclusive, "cannot evaluate the run: " + damage, {}, damage};
}

}  // namespace

std::optional<RunFinding> find_unhealthy_checks(const Experiment& experiment, std::span<const Series> series,
                                                const PhaseWindow& baseline) {
  const auto names = checks_never_healthy(experiment, series, baseline.from, baseline.until);
  if (names.empty()) return std::nullopt;
  return RunFinding{
      FindingCode::kNotReady,
      fmt::format("the health check '{}' was healthy on no node during the baseline", fmt::join(names, "', '"))};
}

void disqualify(Judgement& judgement, const Findings& findings, const Digest& digest) {
  // The reason lists all of them, so that a node that could not be healed or restored is not hidden.
  std::vector<std::string> reasons = digest.texts(findings, FindingEffect::kAborted);
  std::ranges::move(digest.texts(findings, FindingEffect::kInvalid), std::back_inserter(reasons));
  if (reasons.empty()) return;
  judgement.verdict = findings.has(FindingEffect::kAborted) ? RunVerdict::kAborted : RunVerdict::kInvalid;
  judgement.reason = fmt::to_string(fmt::join(reasons, "; "));
}

Judgement judge_run(const RecordedRun& recorded, const Experiment& experiment,
                    std::span<const KnownDeviation> deviations) {
  const RunRecord& run = recorded.run;
  Judgement judgement;
  const bool ended_before_faults = run.end_cause && !run.fault_mono_ns;
  if (!ended_before_faults) {
    const std::string damage = damage_of(recorded);
    judgement = damage.empty() ? judge_whole(recorded, experiment, deviations) : judge_damaged(recorded, damage);
  }
  disqualify(judgement, findings_in(recorded.events), Digest(recorded.nodes));
  if (!says_something(run.verdict)) {
    judgement.verdict = run.verdict;
    judgement.reason = run.reason;
  }
  return judgement;
}

}  // namespace zq
