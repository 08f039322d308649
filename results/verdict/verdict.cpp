#include "results/verdict/verdict.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "results/store/recorded_context.h"
#include "results/store/recorded_run.h"
#include "results/verdict/expectations/app_subjects.h"
#include "results/verdict/invariants/invariants.h"
#include "results/verdict/services/restarts.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

std::string definition(const Expectation& expectation) {
  if (!expectation.among.empty()) {
    Expectation statement = expectation;
    statement.among.clear();
    return fmt::format("the first of {} without: {}", fmt::join(expectation.among, ", "), definition(statement));
  }
  const std::string& condition = expectation.condition.text();
  const std::string_view key = kTemporalKeys[static_cast<std::size_t>(expectation.temporal)];
  if (!expectation.within) return fmt::format("{} {}", key, condition);
  return fmt::format("{}{} within {}", expectation.temporal == Temporal::kOnce ? "once " : "", condition,
                     expectation.within->text());
}

Check verdict_record(const Verdict& verdict, const Expectation& expectation) {
  return {.expectation = verdict.expectation,
          .quote = expectation.quote,
          .definition = definition(expectation),
          .verdict = std::string(to_string(verdict.kind)),
          .unit = verdict.unit,
          .evidence = verdict.evidence,
          .title = expectation.title,
          .during = expectation.during,
          .measured = verdict.measured,
          .bound = verdict.bound,
          .margin = verdict.margin,
          .watched = verdict.watched,
          .at_mono_ns = verdict.at ? std::optional(to_ns(*verdict.at)) : std::nullopt,
          .rules = kJudgeRules,
          .temporal = std::string(kTemporalKeys[static_cast<std::size_t>(expectation.temporal)]),
          .condition = expectation.condition.text(),
          .through = expectation.through,
          .among = expectation.among,
          .code = std::string(to_string(verdict.code)),
          .violations = verdict.violations,
          .violated_seconds = verdict.violated_seconds,
          .held_in = verdict.held_in,
          .failed_in = verdict.failed_in,
          .deviation = verdict.deviation,
          .deciding_series = verdict.deciding_series};
}

Check invariant_record(const Verdict& verdict, Invariant code) {
  Check record = verdict_record(verdict, {});
  record.title = type_of(code).holds;
  record.temporal = kInvariantKey;
  record.definition = fmt::format("{} {}", kInvariantKey, to_string(code));
  return record;
}

// Joins the findings with this effect. Only the first of each code is used, so that repeats do not hide another cause.
std::string first_of_each_code(const Findings& findings, FindingEffect effect) {
  std::set<FindingCode> codes;
  std::vector<std::string> texts;
  for (const RunFinding& finding : findings.all()) {
    if (finding.effect() == effect && codes.insert(finding.code).second) texts.push_back(finding.text);
  }
  return fmt::to_string(fmt::join(texts, "; "));
}

// Returns the invariant that a client's history tests.
Invariant tested_by(ClientKind client, const RecordedPlan& plan) {
  if (client == ClientKind::kWrites) return Invariant::kWritesLost;
  if (client == ClientKind::kWatches) return Invariant::kWatchOrder;
  if (client == ClientKind::kLocks) return Invariant::kLockBroken;
  if (client == ClientKind::kLeases) return Invariant::kLeaseBroken;
  if (client == ClientKind::kChanges) return Invariant::kReplicasDiffer;
  const bool is_linearizable = std::ranges::any_of(plan.systems, [](const RecordedSystem& system) {
    return system.promises.consistency == Consistency::kLinearizable;
  });
  return is_linearizable ? Invariant::kNotLinearizable : Invariant::kSessionOrder;
}

// Applies the rules 3 to 5.
class RunJudge {
 public:
  RunJudge(const RecordedRun& recorded, const Experiment& experiment, std::span<const KnownDeviation> deviations)
      : recorded_(recorded),
        experiment_(experiment),
        findings_(findings_in(recorded.events)),
        result_(evaluate_run(recorded)),
        context_(recorded_context(recorded.run, recorded.phases)),
        unproven_(why_unproven()),
        undecided_(undecided_histories()) {
    add_selections(recorded.plan, recorded.nodes, context_);
    add_assumptions(recorded.plan, experiment, context_);
    context_.lost_nodes = findings_.nodes(FindingCode::kNodeLost);
    context_.known_deviations.assign(deviations.begin(), deviations.end());
  }

  Judgement judge() && {
    const std::vector<Verdict> verdicts = judge_all(experiment_, context_, recorded_.series);
    for (std::size_t i = 0; i < verdicts.size(); ++i) {
      const Expectation& expectation = experiment_.expectations[i];
      if (applies_to_run(expectation, context_, recorded_.series)) add_expectation(expectation, verdicts[i]);
    }
    for (const Invariant code : required_invariants()) add_invariant(code);
    for (const ServiceVerdict& service : service_verdicts(recorded_, result_.services))
      add_objective(service, kServiceKey);
    if (experiment_.expects_restarts) {
      for (const ServiceVerdict& restart : restart_verdicts(recorded_)) add_objective(restart, kServiceKey);
    }
    for (const ServiceVerdict& app : app_verdicts(recorded_, result_.apps)) add_objective(app, kAppKey);

    if (ids_.contains(VerdictKind::kRefuted)) return conclude(RunVerdict::kFailed, list(VerdictKind::kRefuted));
    std::string doubt = unproven_;
    if (doubt.empty() && ids_.contains(VerdictKind::kInconclusive)) doubt = list(VerdictKind::kInconclusive);
    if (doubt.empty()) doubt = first_of_each_code(findings_, FindingEffect::kInconclusive);
    if (doubt.empty() && records_.empty()) doubt = "the run has no expectation and no service to judge";
    if (!doubt.empty()) return conclude(RunVerdict::kInconclusive, doubt);
    const InvariantViolation* const loss = result_.invariants.find(Invariant::kWritesLost);
    return conclude(RunVerdict::kPassed, loss == nullptr ? "" : loss->text);
  }

 private:
  [[nodiscard]] Judgement conclude(RunVerdict verdict, const std::string& reason) const {
    return {.verdict = verdict, .reason = reason, .records = records_, .result = result_};
  }

  // Returns why the observations cannot be attributed to the faults, or an empty text.
  [[nodiscard]] std::string why_unproven() const {
    Findings all = findings_;
    for (const FaultProof& proof : result_.proofs) {
      if (proof.status != ProofStatus::kUnproven || proof.findings.has(FindingEffect::kUnproven)) continue;
      all.add({FindingCode::kFaultNotHit,
               "no packet counter, and no record of a process being killed, stopped or paused, proves that this fault "
               "took effect: " +
                   proof.name()});
    }
    if (all.has(FindingEffect::kUnproven)) return first_of_each_code(all, FindingEffect::kUnproven);
    if (context_.phases.empty()) return "the run has no phases";
    // The run looked for never-healthy checks before its faults, but the expectations may have been edited since.
    const auto unhealthy = find_unhealthy_checks(experiment_, recorded_.series, context_.phases.front());
    return unhealthy ? unhealthy->text : "";
  }

  // Returns the invariants that a client should have decided for its system, and did not.
  [[nodiscard]] std::set<Invariant> undecided_histories() const {
    std::multiset<ClientKind> planned;
    for (const ExperimentClient& client : experiment_.clients) {
      if (client.kind != LoadKind::kWrites) continue;
      planned.insert(ClientKind::kWrites);
      planned.insert(client.also.begin(), client.also.end());
    }
    planned.erase(ClientKind::kFlood);  // it has no history
    planned.erase(ClientKind::kReads);  // it tests no promise
    std::set<Invariant> undecided;
    for (const ClientKind client : planned) {
      if (result_.invariants.decided_clients.count(client) < planned.count(client))
        undecided.insert(tested_by(client, recorded_.plan));
    }
    return undecided;
  }

  // Returns the invariants that get a verdict of their own.
  [[nodiscard]] std::vector<Invariant> required_invariants() const {
    std::vector<Invariant> required = experiment_.invariants;
    for (const Invariant code : undecided_) add_once(required, code);
    for (const auto& [code, signs] : result_.invariants.doubts) add_once(required, code);
    // The run fails anyway, often for the same fact, and reports list all violations.
    if (ids_.contains(VerdictKind::kRefuted)) return required;
    for (const InvariantViolation& violation : result_.invariants.violations) {
      if (violation.fails_run()) add_once(required, violation.code);
    }
    return required;
  }

  void add_objective(const ServiceVerdict& service, std::string_view key) {
    add_expectation({}, service.verdict, service.is_of_safety);
    Check& record = records_.back();
    record.title = service.title;
    record.temporal = key;
    record.definition = service.definition;
  }

  void add_expectation(const Expectation& expectation, Verdict verdict, bool is_of_safety = false) {
    if (verdict.kind == VerdictKind::kRefuted && !unproven_.empty() && !is_of_safety) {
      verdict.kind = VerdictKind::kInconclusive;
      verdict.code = VerdictCode::kFaultUnproven;
      verdict.evidence += "; but the run cannot attribute that to the fault";
    }
    ids_[verdict.kind].push_back(verdict.expectation);
    records_.push_back(verdict_record(verdict, expectation));
  }

  void add_invariant(Invariant code) {
    Verdict verdict;
    verdict.expectation = to_string(code);
    const InvariantViolation* violation = result_.invariants.find(code);
    // An outage of all nodes is also one of each.
    if (violation == nullptr && code == Invariant::kMemberNotServed)
      violation = result_.invariants.find(Invariant::kNeedlessOutage);
    if (violation != nullptr && (violation->fails_run() || contains(experiment_.invariants, code))) {
      verdict.code = code_of_violation(*violation);
      verdict.evidence = violation->text;
      verdict.at = mono_from_ns(violation->from_mono_ns);
    } else if (result_.invariants.held.contains(code) && !undecided_.contains(code)) {
      verdict.code = VerdictCode::kHeld;
      verdict.evidence = type_of(code).holds;
    } else {
      verdict.code = VerdictCode::kNoData;
      verdict.evidence = result_.invariants.doubts.contains(code) ? result_.invariants.doubts.at(code)
                                                                  : "the run did not observe enough to decide this";
    }
    verdict.kind = info_of(verdict.code).kind;
    ids_[verdict.kind].push_back(verdict.expectation);
    records_.push_back(invariant_record(verdict, code));
    // Reports show the documented violation too, so only the rest is undecided.
    if (violation != nullptr && !violation->documented.empty() && verdict.code == VerdictCode::kNoData)
      records_.back().title += " beyond what is documented";
  }

  // A violation of safety is a fact whatever caused it. Others count only with a proven fault and enough CPU.
  [[nodiscard]] VerdictCode code_of_violation(const InvariantViolation& violation) const {
    if (!violation.assumptions.empty()) return VerdictCode::kAssumption;
    if (type_of(violation.code).of == InvariantClass::kSafety) return VerdictCode::kViolated;
    if (!unproven_.empty()) return VerdictCode::kFaultUnproven;
    if (ran_short_of_cpu(recorded_.run, recorded_.phases, recorded_.series)) return VerdictCode::kShortOfCpu;
    return VerdictCode::kViolated;
  }

  // Returns "refuted: ID, ID" or the like.
  [[nodiscard]] std::string list(VerdictKind kind) const {
    return fmt::format("{}: {}", to_string(kind), fmt::join(ids_.at(kind), ", "));
  }

  const RecordedRun& recorded_;
  const Experiment& experiment_;
  const Findings findings_;
  const RunResult result_;
  JudgeContext context_;
  const std::string unproven_;
  const std::set<Invariant> undecided_;
  std::vector<Check> records_;
  std::map<VerdictKind, std::vector<std::string>> ids_;  // of `records_`
};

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
    judgement = damage.empty() ? RunJudge(recorded, experiment, deviations).judge() : judge_damaged(recorded, damage);
  }
  disqualify(judgement, findings_in(recorded.events), Digest(recorded.nodes));
  if (!says_something(run.verdict)) {
    judgement.verdict = run.verdict;
    judgement.reason = run.reason;
  }
  return judgement;
}

}  // namespace zq
