#include "controller/run/judging.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "agent/base/list.h"
#include "controller/systems/common/bounds.h"
#include "controller/systems/files.h"
#include "experiments/format/expression/signal.h"
#include "results/store/inventory.h"
#include "results/store/recorded_context.h"
#include "results/store/recorded_run.h"
#include "results/store/stored_result.h"
#include "results/verdict/expectations/app_subjects.h"
#include "results/verdict/expectations/failover.h"
#include "results/verdict/expectations/rescheduling.h"

namespace zq {
namespace {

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

// A system reacts to a silence within unreachable_max. TCP doubles its pause with each retransmission, so it delivers
// what was sent during the faults at most as long after the heal as they lasted.
bool timers_have_expired(const JudgeContext& context, const RecoveryProgress& progress) {
  const auto reaction = context.variables.find("unreachable_max");
  return reaction != context.variables.end() &&
         progress.steady_for >= std::max(from_seconds(reaction->second), kEarlyEndHold) &&
         progress.since_heal >= std::min(progress.faults_lasted, from_seconds(kTcpRtoMax));
}

// Builds the context for evaluating the expectations of a running run, without loading its history.
Result<JudgeContext> context_of(const Store& store, const RunRecord& record, const Experiment& experiment,
                                std::span<const Deviation> deviations) {
  ZQ_TRY(const std::vector<NodeRecord> nodes, store.nodes(record.id));
  ZQ_TRY(const std::vector<PhaseRecord> phases, store.phases(record.id));
  JudgeContext context = recorded_context(record, phases);
  const RecordedPlan plan = RecordedPlan::parse(record.plan_json);
  add_selections(plan, nodes, context);
  add_assumptions(plan, experiment, context);
  ZQ_TRY(const auto events, store.events(record.id));
  context.lost_nodes = findings_in(events).nodes(FindingCode::kNodeLost);
  ZQ_TRY(context.known_deviations, deviations_of(record, experiment, deviations));
  return context;
}

// Returns the signals that can affect the expectations' verdicts, which are few of those of a large cluster.
std::vector<std::string> signals_to_judge(const Experiment& experiment, std::span<const KnownDeviation> deviations) {
  std::vector<std::string> signals{signals::kCpuWait, signals::kAppDesired};
  if (experiment.expects_replacements || std::ranges::any_of(experiment.expectations, awaits_rescheduling))
    std::ranges::copy(kLaunchSignals, std::back_inserter(signals));
  const auto add = [&](const Expectation& expectation) {
    for (const std::string& signal : expectation.condition.signals()) {
      signals.push_back(signal);
      // find_unhealthy_checks() needs the check's own result.
      if (const auto check = own_signal(signal)) signals.push_back(std::string(*check) + signals::kOwnOk);
    }
    if (expectation.within) std::ranges::copy(expectation.within->signals(), std::back_inserter(signals));
    if (!expectation.allow_failover.empty()) std::ranges::copy(kFailoverSignals, std::back_inserter(signals));
  };
  for (const Expectation& expectation : experiment.expectations) add(expectation);
  for (const KnownDeviation& deviation : deviations) add(deviation.instead);
  return signals;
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
    return std::unexpected<Error>(
        std::move(cluster).error().with_context("cannot look up known deviations (documented bugs of the tested "
                                                "versions) for the cluster file stored with the run"));
  }
  const RecordedPlan plan = RecordedPlan::parse(record.plan_json);
  for (const Deviation* const deviation : of_experiment) {
    const bool affected = std::ranges::any_of(cluster->systems, [&](const SystemSpec& system) {
      if (plan.has_settings && !deviation->condition.is_met(plan.settings, system.name)) return false;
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

Result<Judgement> judge_recorded(const Store& store, RunId run, const Experiment& experiment,
                                 std::span<const Deviation> deviations) {
  ZQ_TRY(const RunRecord record, store.run(run));
  ZQ_TRY(const std::vector<KnownDeviation> known, deviations_of(record, experiment, deviations));
  const std::vector<std::string> used = signals_to_judge(experiment, known);
  const auto is_needed = [&](const std::string& signal) { return contains(used, signal); };
  ZQ_TRY(RecordedRun recorded, RecordedRun::load_without_result(store, run, is_needed));
  ZQ_TRY(recorded.missing, missing_data(store, run));
  // A run is judged before its end is stored. Mark it as ended, or its faults would be reported as not yet verified.
  if (recorded.run.goes_on()) recorded.run.verdict = RunVerdict::kInconclusive;
  return judge_run(recorded, experiment, known);
}

Status put_judgement(Store& store, RunId run, const Judgement& judgement) {
  ZQ_RETURN_IF_ERROR(store.put_verdicts(run, judgement.records));
  return judgement.result ? put_result(store, run, *judgement.result) : Status();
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
  ZQ_TRY(const std::vector<Series> series, store.series(run, signals_to_judge(experiment, context.known_deviations)));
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
                    const RecoveryProgress& progress) {
  const std::string& recovery = context.phases.back().name;
  const auto is_decided = [&](const Expectation& expectation) {
    if (!is_about(expectation, recovery) || !applies_to_run(expectation, context, series)) return true;
    if (expectation.has_bound()) return has_settled(expectation, recovery, context, series);
    if (is_about_writes(expectation)) return true;
    // A violation that is tolerated so far may go on, and only the whole phase shows that.
    return timers_have_expired(context, progress) && judge_expectation(expectation, context, series).violations == 0;
  };
  return progress.writes_are_read_back && std::ranges::all_of(experiment.expectations, is_decided);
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
