#include "results/verdict/experiment_checks.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "results/store/recorded_context.h"
#include "results/store/recorded_run.h"
#include "results/verdict/expectations/app_subjects.h"

namespace zq {
namespace {

std::string definition_of(const Expectation& expectation) {
  if (!expectation.among.empty()) {
    Expectation statement = expectation;
    statement.among.clear();
    return fmt::format("the first of {} without: {}", fmt::join(expectation.among, ", "), definition_of(statement));
  }
  const std::string& condition = expectation.condition.text();
  const std::string_view key = kTemporalKeys[static_cast<std::size_t>(expectation.temporal)];
  if (!expectation.within) return fmt::format("{} {}", key, condition);
  return fmt::format("{}{} within {}", expectation.temporal == Temporal::kOnce ? "once " : "", condition,
                     expectation.within->text());
}

CheckKind kind_of_operator(Temporal temporal) {
  switch (temporal) {
    case Temporal::kAlways:
      return CheckKind::kAlways;
    case Temporal::kNever:
      return CheckKind::kNever;
    case Temporal::kEventually:
      return CheckKind::kEventually;
    case Temporal::kOnce:
      break;
  }
  return CheckKind::kOnce;
}

Check check_of_expectation(const Expectation& expectation, const Verdict& verdict) {
  return {.expectation = verdict.expectation,
          .quote = expectation.quote,
          .definition = definition_of(expectation),
          .verdict = verdict.kind,
          .unit = verdict.unit,
          .evidence = verdict.evidence,
          .title = expectation.title,
          .during = expectation.during,
          .measured = verdict.measured,
          .bound = verdict.bound,
          .margin = verdict.margin,
          .watched = verdict.watched,
          .at_mono_ns = verdict.at ? std::optional(to_ns(*verdict.at)) : std::nullopt,
          .kind = kind_of_operator(expectation.temporal),
          .condition = expectation.condition.text(),
          .through = expectation.through,
          .among = expectation.among,
          .code = verdict.code,
          .violations = verdict.violations,
          .violated_seconds = verdict.violated_seconds,
          .held_in = verdict.held_in,
          .failed_in = verdict.failed_in,
          .deviation = verdict.deviation,
          .deciding_series = verdict.deciding_series};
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

// Returns the invariants that a client should have decided for its system, and did not.
std::set<Invariant> undecided_histories(const RecordedPlan& plan, const Experiment& experiment,
                                        const Invariants& found) {
  std::multiset<ClientKind> planned;
  for (const ExperimentClient& client : experiment.clients) {
    if (client.kind != LoadKind::kWrites) continue;
    planned.insert(ClientKind::kWrites);
    planned.insert(client.also.begin(), client.also.end());
  }
  planned.erase(ClientKind::kFlood);  // it has no history
  planned.erase(ClientKind::kReads);  // it tests no promise
  std::set<Invariant> undecided;
  for (const ClientKind client : planned) {
    if (found.decided_clients.count(client) < planned.count(client)) undecided.insert(tested_by(client, plan));
  }
  return undecided;
}

// A manual that admits a loss of writes does not mean that the user accepts one.
bool is_loss_without_consent(const RecordedPlan& plan, const InvariantViolation& violation) {
  const auto system = std::ranges::find(plan.systems, violation.system, &RecordedSystem::name);
  return violation.code == Invariant::kWritesLost && system != plan.systems.end() && !system->may_lose_writes;
}

Check check_of_invariant(Invariant code, const Invariants& found, bool is_named, bool is_undecided) {
  Check check{.expectation = std::string(to_string(code)),
              .definition = fmt::format("{} {}", to_string(CheckKind::kInvariant), to_string(code)),
              .title = std::string(type_of(code).holds),
              .kind = CheckKind::kInvariant};
  const InvariantViolation* violation = found.find(code);
  // An outage of all nodes is also one of each.
  if (violation == nullptr && code == Invariant::kMemberNotServed) violation = found.find(Invariant::kNeedlessOutage);
  if (violation != nullptr && (violation->fails_run() || is_named)) {
    check.decide(violation->assumptions.empty() ? VerdictCode::kViolated : VerdictCode::kAssumption);
    check.is_of_safety = type_of(violation->code).of == InvariantClass::kSafety;
    check.evidence = violation->text;
    check.at_mono_ns = violation->from_mono_ns;
  } else if (found.held.contains(code) && !is_undecided) {
    check.decide(VerdictCode::kHeld);
    check.evidence = check.title;
  } else {
    check.decide(VerdictCode::kNoData);
    check.evidence =
        found.doubts.contains(code) ? found.doubts.at(code) : "the run did not observe enough to decide this";
    // Reports show the documented violation too, so only the rest is undecided.
    if (violation != nullptr && !violation->documented.empty()) check.title += " beyond what is documented";
  }
  return check;
}

}  // namespace

std::vector<Check> check_expectations(const RecordedRun& recorded, const Experiment& experiment,
                                      std::span<const KnownDeviation> deviations) {
  JudgeContext context = recorded_context(recorded.run, recorded.phases);
  add_selections(recorded.plan, recorded.nodes, context);
  add_assumptions(recorded.plan, experiment, context);
  context.lost_nodes = findings_in(recorded.events).nodes(FindingCode::kNodeLost);
  context.known_deviations.assign(deviations.begin(), deviations.end());
  const std::vector<Verdict> verdicts = judge_all(experiment, context, recorded.series);
  std::vector<Check> checks;
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    const Expectation& expectation = experiment.expectations[i];
    if (applies_to_run(expectation, context, recorded.series))
      checks.push_back(check_of_expectation(expectation, verdicts[i]));
  }
  return checks;
}

std::vector<Check> check_promises(const RecordedRun& recorded, const Experiment& experiment, const Invariants& found,
                                  bool has_failed) {
  const std::set<Invariant> undecided = undecided_histories(recorded.plan, experiment, found);
  std::vector<Invariant> required = experiment.invariants;
  for (const Invariant code : undecided) add_once(required, code);
  for (const auto& [code, signs] : found.doubts) add_once(required, code);
  for (const InvariantViolation& violation : found.violations) {
    if (violation.fails_run() && !has_failed) add_once(required, violation.code);
  }
  const bool lacks_consent = std::ranges::any_of(found.violations, [&](const InvariantViolation& violation) {
    return !violation.documented.empty() && is_loss_without_consent(recorded.plan, violation);
  });
  if (lacks_consent) add_once(required, Invariant::kWritesLost);
  const std::vector<PhaseWindow> phases = recorded_context(recorded.run, recorded.phases).phases;
  std::vector<Check> checks;
  for (const Invariant code : required) {
    const bool is_unwanted_loss = lacks_consent && code == Invariant::kWritesLost;
    checks.push_back(check_of_invariant(code, found, is_unwanted_loss || contains(experiment.invariants, code),
                                        undecided.contains(code)));
    if (is_unwanted_loss && !contains(experiment.invariants, code))
      checks.back().evidence += "; the system documents such a loss, so --allow lost_writes would accept it";
    if (phases.size() > 1) checks.back().needed_cpu = {phases[1].from, phases.back().until};
  }
  return checks;
}

}  // namespace zq
