#include "controller/run/judging.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "agent/base/list.h"
#include "controller/systems/files.h"
#include "experiments/format/expression/signal.h"
#include "results/report/run_report.h"
#include "results/store/recorded_context.h"
#include "results/verdict/invariants/invariants.h"
#include "results/verdict/proofs/proofs.h"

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

bool is_about_writes(const Expectation& expectation) {
  const std::vector<std::string> signals = expectation.condition.signals();
  return std::ranges::all_of(signals, [](const std::string& signal) { return signals::kWriteFamily.has(signal); });
}

// Returns whether the expectation uses a counter that accumulates over the run, as user-defined values may.
bool counts_work(const Expectation& expectation) {
  const std::vector<std::string> signals = expectation.condition.signals();
  return std::ranges::any_of(signals, [](const std::string& signal) {
    return signals::kWriteFamily.has(signal) || signals::kLaunchFamily.has(signal) || signals::is_own_value(signal);
  });
}

// Returns whether `phase` is the expectation's last phase, or one of the phases in its `among`.
bool is_about(const Expectation& expectation, const std::string& phase) {
  return expectation.last_phase() == phase || contains(expectation.among, phase);
}

// Returns whether an expectation with a time limit is met, and has stayed true long enough to end `phase` early.
bool has_settled(Expectation expectation, const std::string& phase, const JudgeContext& context,
                 std::span<const Series> series) {
  const bool holds_on = expectation.temporal == Temporal::kEventually && is_about(expectation, phase);
  if (holds_on) expectation.hold = std::max(expectation.hold, kEarlyEndHold);
  return judge_expectation(expectation, context, series).kind == VerdictKind::kConfirmed;
}

// Builds the context for evaluating the expectations of a stored run.
Result<JudgeContext> context_of(const Store& store, const RunRecord& record, const Experiment& experiment,
                                std::span<const Deviation> deviations) {
  ZQ_TRY(const std::vector<NodeRecord> nodes, store.nodes(record.id));
  ZQ_TRY(const std::vector<PhaseRecord> phases, store.phases(record.id));
  JudgeContext context = recorded_context(record, phases);
  add_selections(RecordedPlan::parse(record.plan_json), nodes, context);
  ZQ_TRY(const auto events, store.events(record.id));
  context.lost_nodes = findings_in(events).nodes(FindingCode::kNodeLost);
  ZQ_TRY(context.known_deviations, deviations_of(record, experiment, deviations));
  return context;
}

// Reads only the series that can affect the expectations' verdicts, which are few of those of a large cluster.
Result<std::vector<Series>> series_to_judge(const Store& store, RunId run, const Experiment& experiment,
                                            const JudgeContext& context) {
  std::vector<std::string> signals{signals::kCpuWait};
  const auto add = [&](const Expectation& expectation) {
    for (const std::string& signal : expectation.condition.signals()) {
      signals.push_back(signal);
      // find_unhealthy_checks() needs the check's own result.
      if (const auto check = own_signal(signal)) signals.push_back(std::string(*check) + signals::kOwnOk);
    }
    if (expectation.within) std::ranges::copy(expectation.within->signals(), std::back_inserter(signals));
  };
  for (const Expectation& expectation : experiment.expectations) add(expectation);
  for (const KnownDeviation& deviation : context.known_deviations) add(deviation.instead);
  return store.series(run, signals);
}

// Returns the run's findings, and adds one for each unproven fault that has no finding yet.
Findings findings_with_proofs(const RunReport& report) {
  Findings findings = findings_in(report.events);
  for (const FaultProof& proof : prove_faults(report)) {
    if (proof.status != ProofStatus::kUnproven || !proof.findings.all().empty()) continue;
    findings.add({FindingCode::kFaultNotHit, fmt::format("no packet counter, and no record of a process being killed, "
                                                         "stopped or paused, proves that this fault took effect: {}",
                                                         proof.name())});
  }
  return findings;
}

VerdictRecord verdict_record(const Verdict& verdict, const Expectation& expectation) {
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

// Returns the invariants that must hold for a pass: the expected ones, those that a workload's client tests and that
// are undecided, and violated ones of safety, unless an expectation already fails the run.
std::vector<Invariant> required_invariants(const Experiment& experiment, const Invariants& found, bool has_failed) {
  std::vector<Invariant> required = experiment.invariants;
  const auto is_open = [&](Invariant code) { return !found.held.contains(code) && found.find(code) == nullptr; };
  for (const Workload& workload : experiment.workloads) {
    if (workload.kind == WorkloadKind::kWrites && is_open(Invariant::kWritesLost))
      add_once(required, Invariant::kWritesLost);
    for (const auto& [client, code] : {std::pair{ClientKind::kRegisters, Invariant::kSessionOrder},
                                       {ClientKind::kWatches, Invariant::kWatchOrder},
                                       {ClientKind::kLocks, Invariant::kLockBroken}}) {
      if (client == ClientKind::kRegisters && !is_open(Invariant::kNotLinearizable)) continue;
      if (contains(workload.clients, client) && is_open(code)) add_once(required, code);
    }
  }
  for (const InvariantViolation& violation : found.violations) {
    if (violation.fails_run() && !has_failed) add_once(required, violation.code);
  }
  return required;
}

// A violation of safety is a fact whatever caused it. Others count only with a proven fault and enough CPU.
Verdict judge_invariant(Invariant code, const Invariants& found, const RunReport& report, bool is_proven) {
  Verdict verdict;
  verdict.expectation = to_string(code);
  verdict.code = found.held.contains(code) ? VerdictCode::kHeld : VerdictCode::kNoData;
  verdict.evidence = found.held.contains(code) ? type_of(code).holds : "the run did not observe enough to decide this";
  if (const InvariantViolation* const violation = found.find(code)) {
    verdict.code = VerdictCode::kViolated;
    verdict.evidence = violation->text;
    verdict.at = mono_from_ns(violation->from_mono_ns);
    if (type_of(code).of != InvariantClass::kSafety) {
      if (ran_short_of_cpu(report.run, report.phases, report.series)) verdict.code = VerdictCode::kShortOfCpu;
      if (!is_proven) verdict.code = VerdictCode::kFaultUnproven;
    }
  }
  verdict.kind = info_of(verdict.code).kind;
  return verdict;
}

VerdictRecord invariant_record(const Verdict& verdict, Invariant code) {
  VerdictRecord record = verdict_record(verdict, {});
  record.title = type_of(code).holds;
  record.temporal = kInvariantKey;
  record.definition = fmt::format("{} {}", kInvariantKey, to_string(code));
  return record;
}

Standing standing_of(const Expectation& expectation, const Verdict& verdict, bool phase_is_over) {
  switch (verdict.kind) {
    case VerdictKind::kConfirmed:
      return expectation.temporal == Temporal::kOnce || phase_is_over ? Standing::kCameTrue : Standing::kHolds;
    case VerdictKind::kRefuted:
      // If `tolerate` is a percentage of the phase, the tolerated violation time grows until the phase ends.
      return expectation.tolerate.share > 0 && !phase_is_over ? Standing::kOpen : Standing::kFailed;
    case VerdictKind::kKnownDeviation:
      return Standing::kKnownToFail;
    case VerdictKind::kInconclusive:
    case VerdictKind::kFound:
      break;
  }
  return Standing::kOpen;
}

}  // namespace

std::optional<RunFinding> find_unhealthy_checks(const Experiment& experiment, std::span<const Series> series,
                                                const PhaseWindow& baseline) {
  const auto names = checks_never_healthy(experiment, series, baseline.from, baseline.until);
  if (names.empty()) return std::nullopt;
  return RunFinding{
      FindingCode::kCheckNeverHealthy,
      fmt::format("the health check '{}' was healthy on no node during the baseline", fmt::join(names, "', '"))};
}

Judged summarise(std::vector<Verdict> verdicts) {
  Judged judged;
  std::vector<std::string> refuted, open;
  for (const Verdict& verdict : verdicts) {
    if (verdict.kind == VerdictKind::kRefuted) refuted.push_back(verdict.expectation);
    if (verdict.kind == VerdictKind::kInconclusive) open.push_back(verdict.expectation);
  }
  judged.verdicts = std::move(verdicts);
  if (!refuted.empty()) {
    judged.verdict = RunVerdict::kFailed;
    judged.reason = fmt::format("refuted: {}", fmt::join(refuted, ", "));
  } else if (!open.empty()) {
    judged.verdict = RunVerdict::kInconclusive;
    judged.reason = fmt::format("inconclusive: {}", fmt::join(open, ", "));
  } else {
    judged.verdict = RunVerdict::kPassed;
  }
  return judged;
}

Result<std::vector<KnownDeviation>> deviations_of(const RunRecord& record, const Experiment& experiment,
                                                  std::span<const Deviation> deviations) {
  std::vector<KnownDeviation> known;
  const std::string name = std::filesystem::path(record.experiment_path).stem().string();
  std::vector<const Deviation*> of_experiment;
  for (const Deviation& deviation : deviations) {
    if (contains(deviation.experiments, name)) of_experiment.push_back(&deviation);
  }
  if (of_experiment.empty()) return known;
  auto cluster = parse_cluster_offline(record.cluster_text, record.cluster_path);
  if (!cluster) {
    return tl::unexpected<Error>(
        std::move(cluster).error().with_context("cannot look up known deviations (documented bugs of the tested "
                                                "versions) for the cluster file stored with the run"));
  }
  for (const Deviation* const deviation : of_experiment) {
    const bool affected = std::ranges::any_of(cluster->systems, [&](const SystemSpec& system) {
      const auto version = record.versions.find(system.name);
      return system.kind == deviation->system && version != record.versions.end() &&
             deviation->versions.contains(version->second);
    });
    const auto expected = std::ranges::find(experiment.expectations, deviation->expectation, &Expectation::id);
    if (!affected || expected == experiment.expectations.end()) continue;
    KnownDeviation found{.id = deviation->id, .expectation = deviation->expectation, .instead = deviation->instead};
    if (found.instead.during.empty()) found.instead.during = expected->during;
    known.push_back(std::move(found));
  }
  return known;
}

Result<Judged> judge_recorded(const Store& store, RunId run, const Experiment& experiment,
                              std::span<const Deviation> deviations) {
  ZQ_TRY(const RunRecord record, store.run(run));
  ZQ_TRY(const JudgeContext context, context_of(store, record, experiment, deviations));
  ZQ_TRY(const std::vector<Series> series, series_to_judge(store, run, experiment, context));
  ZQ_TRY(RunReport report, RunReport::load(store, run));
  // A run is judged before its end is stored. Mark it as ended, or its faults would be reported as not yet verified.
  if (report.run.goes_on()) report.run.verdict = RunVerdict::kInconclusive;
  const Findings findings = findings_with_proofs(report);
  const auto reason_of = [&](FindingEffect effect) {
    // Only the first finding of each code is used, so that repeats of one cause do not hide another.
    std::vector<FindingCode> codes;
    std::vector<std::string> texts;
    for (const RunFinding& finding : findings.all()) {
      if (finding.effect() != effect || contains(codes, finding.code)) continue;
      codes.push_back(finding.code);
      texts.push_back(finding.text);
    }
    return fmt::format("{}", fmt::join(texts, "; "));
  };
  std::string unproven = reason_of(FindingEffect::kUnproven);
  // The run looked for never-healthy checks before its faults, but the expectations may have been edited since.
  if (unproven.empty() && !context.phases.empty()) {
    const auto unhealthy = find_unhealthy_checks(experiment, series, context.phases.front());
    if (unhealthy) unproven = unhealthy->text;
  }
  const std::string open = reason_of(FindingEffect::kInconclusive);
  std::vector<Verdict> verdicts = judge_all(experiment, context, series);
  for (Verdict& verdict : verdicts) {
    if (unproven.empty() || verdict.kind != VerdictKind::kRefuted) continue;
    verdict.kind = VerdictKind::kInconclusive;
    verdict.code = VerdictCode::kFaultUnproven;
    verdict.evidence += "; but the run cannot attribute that to the fault";
  }
  std::vector<VerdictRecord> records;
  for (std::size_t i = 0; i < verdicts.size(); ++i)
    records.push_back(verdict_record(verdicts[i], experiment.expectations[i]));
  const Invariants found = check_invariants(report, prove_faults(report));
  const bool has_failed = std::ranges::count(verdicts, VerdictKind::kRefuted, &Verdict::kind) > 0;
  for (const Invariant code : required_invariants(experiment, found, has_failed)) {
    verdicts.push_back(judge_invariant(code, found, report, unproven.empty()));
    records.push_back(invariant_record(verdicts.back(), code));
  }
  Judged judged = summarise(std::move(verdicts));
  judged.records = std::move(records);
  if (!unproven.empty() && judged.verdict != RunVerdict::kFailed) {
    judged.verdict = RunVerdict::kInconclusive;
    judged.reason = unproven;
  } else if (!open.empty() && judged.verdict == RunVerdict::kPassed) {
    judged.verdict = RunVerdict::kInconclusive;
    judged.reason = open;
  }
  return judged;
}

std::string_view to_string(Standing standing) {
  static constexpr std::string_view kNames[] = {
      "later", "open", "holds so far", "came true", "known deviation", "did not come true"};
  return kNames[static_cast<std::size_t>(standing)];
}

Result<std::vector<Standing>> judge_so_far(const Store& store, RunId run, const Experiment& experiment,
                                           std::span<const Deviation> deviations, MonoTime now) {
  ZQ_TRY(const RunRecord record, store.run(run));
  ZQ_TRY(JudgeContext context, context_of(store, record, experiment, deviations));
  ZQ_TRY(const std::vector<Series> series, series_to_judge(store, run, experiment, context));
  std::set<std::string> over;
  for (PhaseWindow& phase : context.phases) {  // truncate the current phase to `now`
    if (phase.until <= now) over.insert(phase.name);
    phase.until = std::min(phase.until, now);
  }
  std::vector<Standing> standings;
  for (const Expectation& expectation : experiment.expectations) {
    const std::string& phase = expectation.among.empty() ? expectation.during : expectation.among.front();
    const bool begun = std::ranges::find(context.phases, phase, &PhaseWindow::name) != context.phases.end();
    const bool is_over = over.contains(expectation.through.empty() ? phase : expectation.through);
    standings.push_back(begun ? standing_of(expectation, judge_expectation(expectation, context, series), is_over)
                              : Standing::kLater);
  }
  return standings;
}

bool all_is_decided(const Experiment& experiment, const JudgeContext& context, std::span<const Series> series,
                    bool writes_are_read_back) {
  const std::string& recovery = context.phases.back().name;
  return writes_are_read_back && std::ranges::all_of(experiment.expectations, [&](const Expectation& expectation) {
           if (!is_about(expectation, recovery)) return true;
           return expectation.has_bound() ? has_settled(expectation, recovery, context, series)
                                          : is_about_writes(expectation);
         });
}

bool needs_longer_recovery(const Experiment& experiment, const JudgeContext& context, std::span<const Series> series) {
  return std::ranges::any_of(experiment.expectations, [&](const Expectation& expectation) {
    return expectation.has_bound() && expectation.last_phase() == context.phases.back().name &&
           judge_expectation(expectation, context, series).code == VerdictCode::kPhaseTooShort;
  });
}

bool rest_is_decided(const Experiment& experiment, const JudgeContext& context, std::span<const Series> series) {
  const std::string& phase = context.phases.back().name;
  const std::string& recovery = experiment.phases.back().name;
  const auto concerned = [&](const Expectation& expectation) { return is_about(expectation, phase); };
  return experiment.invariants.empty() && std::ranges::any_of(experiment.expectations, concerned) &&
         std::ranges::all_of(experiment.expectations, [&](const Expectation& expectation) {
           if (expectation.during == recovery) return !counts_work(expectation);
           if (is_about(expectation, recovery)) return false;
           return !concerned(expectation) ||
                  (expectation.has_bound() && has_settled(expectation, phase, context, series));
         });
}

}  // namespace zq
