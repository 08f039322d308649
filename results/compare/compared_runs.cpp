#include "results/compare/compared_runs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "results/compare/own_signals.h"
#include "results/compare/selection.h"
#include "results/compare/warnings.h"
#include "results/report/run_report.h"
#include "results/store/recorded_context.h"
#include "results/verdict/services/service_verdict.h"

namespace zq::comparison {
namespace {

// Runs of the same experiment file on comparable clusters, with one list per argument of `compare`.
struct Candidates {
  std::string title, caveat, path;
  std::uint64_t text = 0;
  std::vector<std::vector<RunRecord>> sides;
  bool has_other_texts = false;  // see is_generated_step()
};

// The file of such a step differs between versions of zonequake, and with the length of its fault. Its title says what
// the step is.
bool is_generated_step(const RunRecord& run) {
  return run.experiment_path.starts_with("survive-") || run.experiment_path.starts_with("failover-");
}

std::set<std::string> clusters_of(const std::vector<RunRecord>& runs) {
  std::set<std::string> clusters;
  for (const RunRecord& run : runs) clusters.insert(run.cluster_name);
  return clusters;
}

// Two software versions may run on differently named clusters, so groups of runs with one cluster each are comparable.
// If a group has runs on several clusters, only runs on the same cluster are compared.
void add_by_cluster(Candidates candidates, std::vector<Candidates>& all) {
  const bool one_each =
      std::ranges::all_of(candidates.sides, [](const auto& side) { return clusters_of(side).size() <= 1; });
  if (one_each) {
    all.push_back(std::move(candidates));
    return;
  }
  std::set<std::string> clusters;
  for (const std::vector<RunRecord>& side : candidates.sides) clusters.merge(clusters_of(side));
  for (const std::string& cluster : clusters) {
    Candidates there = candidates;
    there.title += fmt::format(", on {}", cluster);
    for (std::vector<RunRecord>& side : there.sides) {
      std::erase_if(side, [&](const RunRecord& run) { return run.cluster_name != cluster; });
    }
    all.push_back(std::move(there));
  }
}

// Groups the runs by experiment file and cluster, in the order in which the experiments first ran.
Result<std::vector<Candidates>> group(const Store& store, const std::vector<std::vector<RunRecord>>& sides) {
  std::vector<Candidates> by_text;
  for (std::size_t side = 0; side < sides.size(); ++side) {
    for (const RunRecord& listed : sides[side]) {
      ZQ_TRY(RunRecord run, store.run(listed.id));
      const std::uint64_t text = short_hash(run.experiment_text);
      auto same = std::ranges::find_if(by_text, [&](const Candidates& candidates) {
        return (candidates.text == text || is_generated_step(run)) && candidates.title == run.title;
      });
      if (same == by_text.end()) {
        by_text.push_back({.title = run.title,
                           .caveat = run.caveat,
                           .path = run.experiment_path,
                           .text = text,
                           .sides = std::vector<std::vector<RunRecord>>(sides.size())});
        same = std::prev(by_text.end());
      }
      same->has_other_texts = same->has_other_texts || same->text != text;
      run.experiment_text.clear();
      same->sides[side].push_back(std::move(run));
    }
  }
  std::vector<Candidates> result;
  for (Candidates& candidates : by_text) add_by_cluster(std::move(candidates), result);
  return result;
}

// The limits count a severely impaired zone as cut off, but what its clients see still belongs in a comparison.
std::set<std::string> zones_left_out_as_isolated(const RecordedPlan& plan) {
  const auto impairs = [](const RecordedFault& fault) { return !fault.requests.empty(); };
  if (!plan.faults.empty() && std::ranges::all_of(plan.faults, impairs)) return {};
  return plan.zones_cut;
}

Result<MeasuredRun> measure(const Store& store, const RunReport& report) {
  const RunRecord& run = report.run;
  std::vector<std::string> signals = general_signals();
  ZQ_TRY(const std::vector<std::string> recorded, store.signals(run.id));
  std::ranges::copy_if(recorded, std::back_inserter(signals),
                       [](const std::string& name) { return own_signal(name).has_value(); });
  ZQ_TRY(const std::vector<Series> series, store.series(run.id, signals));
  MeasuredRun measured =
      measure_run(recorded_context(run, report.phases), zones_left_out_as_isolated(report.plan), report.nodes, series);
  if (!measured.own.empty()) measured.more_is_worse = own_directions(run.cluster_text);
  measured.id = run.id;
  count_failed_requests(report.result.services, measured);
  measured.invariants = report.result.invariants;
  for (const Check& verdict : report.verdicts) {
    const auto invariant = find_invariant(verdict.expectation);
    if (invariant && verdict.kind == CheckKind::kInvariant) {
      measured.expected_invariants.push_back(*invariant);
    } else {
      measured.verdicts.push_back(verdict);
    }
  }
  return measured;
}

// Returns the failures of a side, whose compared runs are `runs`. A violation of safety is a fact even in a run that
// was aborted or short of CPU, so excluding that run must not hide it.
Result<std::vector<Failure>> find_failures(const Store& store, const Side& side, std::vector<MeasuredRun> runs) {
  for (const ExcludedRuns& left_out : side.left_out) {
    for (const RunId id : left_out.runs) {
      ZQ_TRY(const RunReport report, RunReport::load(store, id));
      if (!says_something(report.run.verdict) && report.run.verdict != RunVerdict::kAborted) continue;
      ZQ_TRY(MeasuredRun run, measure(store, report));
      std::erase_if(run.verdicts, [](const Check& verdict) {
        return verdict.question != Question::kWrites || !verdict.is_refuted();
      });
      std::erase_if(run.invariants.violations, [](const InvariantViolation& violation) {
        return type_of(violation.code).of != InvariantClass::kSafety;
      });
      if (!run.verdicts.empty() || !run.invariants.violations.empty()) runs.push_back(std::move(run));
    }
  }
  return failures_of(runs);
}

void leave_out(Side& side, const std::string& why, RunId run) {
  auto same = std::ranges::find(side.left_out, why, &ExcludedRuns::why);
  if (same == side.left_out.end()) same = side.left_out.insert(same, {.why = why, .runs = {}});
  same->runs.push_back(run);
}

bool was_ended_by_limit(const RunRecord& run) {
  return run.end_cause == FindingCode::kAbortLimit || run.end_cause == FindingCode::kQuorumLost;
}

Result<std::vector<MeasuredRun>> measure_side(const Store& store, std::vector<RunRecord> runs, Side& side,
                                              const std::function<void()>& begin_run) {
  std::vector<MeasuredRun> measured;
  for (RunRecord& run : runs) {
    begin_run();
    ZQ_TRY(const std::string why, why_left_out(store, run));
    if (!why.empty()) {
      leave_out(side, why, run.id);
      if (was_ended_by_limit(run)) ++side.ended_by_limit;
      continue;
    }
    ZQ_TRY(const RunReport report, RunReport::load(store, run.id));
    ZQ_TRY(MeasuredRun measured_run, measure(store, report));
    if (has_event(report.events, EventKind::kJudged)) side.judged_again.push_back(run.id);
    if (has_event(report.events, EventKind::kEarlyEnd)) {
      leave_out_totals(measured_run);
      side.ended_early.push_back(run.id);
    }
    measured.push_back(std::move(measured_run));
    run.plan_json.clear();
    run.cluster_text.clear();
    side.runs.push_back(std::move(run));
  }
  return measured;
}

std::string missing(const Candidates& candidates, const std::vector<Side>& sides) {
  std::vector<std::string> parts;
  for (std::size_t i = 0; i < sides.size(); ++i) {
    if (!sides[i].runs.empty()) continue;
    std::vector<std::string> reasons;
    for (const ExcludedRuns& left_out : sides[i].left_out) {
      reasons.push_back(fmt::format("{} {}", left_out.runs.size(), left_out.why));
    }
    parts.push_back(candidates.sides[i].empty()
                        ? fmt::format("{} has no run of it", letter(i))
                        : fmt::format("{} has no usable run ({})", letter(i), fmt::join(reasons, ", ")));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

void find_setup_differences(std::vector<Side>& sides) {
  std::map<SetupPart, std::size_t> runs_with;
  std::size_t runs = 0;
  for (const Side& side : sides) {
    for (const RunRecord& run : side.runs) {
      if (!run.setup.empty()) ++runs;  // older versions stored none
      for (const SetupPart& part : run.setup) ++runs_with[part];
    }
  }
  for (Side& side : sides) {
    RunSetup parts;
    for (const RunRecord& run : side.runs) parts.insert(run.setup.begin(), run.setup.end());
    for (const SetupPart& part : parts) {
      if (runs_with[part] < runs)
        side.setup_differences.push_back(fmt::format("{} {}", zq::to_string(part.kind), part.describe()));
    }
  }
}

Status refuse_shared_runs(std::span<const std::string> arguments, const std::vector<std::vector<RunRecord>>& sides) {
  std::map<RunId, std::size_t> known;
  for (std::size_t side = 0; side < sides.size(); ++side) {
    for (const RunRecord& run : sides[side]) {
      const auto [other, is_new] = known.emplace(run.id, side);
      if (is_new) continue;
      return fail(ErrorCode::kInput, "cannot compare: run {} is selected by both '{}' and '{}'", run.id,
                  arguments[other->second], arguments[side]);
    }
  }
  return {};
}

// Adds an explanation where runs with the same title were not compared because their experiment files differ.
void explain_texts(Comparison& comparison) {
  std::map<std::string, std::size_t> texts;
  for (const SkippedExperiment& skipped : comparison.not_compared) ++texts[skipped.title];
  for (const ComparedExperiment& experiment : comparison.experiments) ++texts[experiment.title];
  for (SkippedExperiment& skipped : comparison.not_compared) {
    if (texts[skipped.title] > 1)
      skipped.why += "; runs of a different version of the experiment file are not comparable";
  }
}

Result<std::vector<std::vector<RunRecord>>> select_sides(const Store& store, std::span<const std::string> arguments,
                                                         const std::string& cluster) {
  ZQ_TRY(std::vector<RunRecord> all, store.runs({{}, RunFilter::kAll}));
  if (!cluster.empty()) {
    ZQ_TRY(all, select_runs("cluster=" + cluster, all));
  }
  std::vector<std::vector<RunRecord>> selected;
  for (const std::string& argument : arguments) {
    ZQ_TRY(std::vector<RunRecord> runs, select_runs(argument, all));
    selected.push_back(std::move(runs));
  }
  ZQ_RETURN_IF_ERROR(refuse_shared_runs(arguments, selected));
  return selected;
}

}  // namespace

Result<std::string> why_left_out(const Store& store, const RunRecord& run) {
  if (was_ended_by_limit(run)) return "aborted by abort_if or a guard";
  if (!says_something(run.verdict)) return std::string(to_string(run.verdict));
  ZQ_TRY(const std::vector<EventRecord> events, store.events(run.id));
  if (contains(findings_in(events).codes(), FindingCode::kRepeatedRun)) return "repeated to test a suspect";
  if (run.verdict != RunVerdict::kPassed) {  // which needs proven faults; a large run loads slowly
    ZQ_TRY(const RunReport report, RunReport::load(store, run.id));
    if (report.doubt_about_faults()) return "with a fault that is not proven";
  }
  ZQ_TRY(const std::vector<PhaseRecord> phases, store.phases(run.id));
  ZQ_TRY(const auto waits, store.series(run.id, std::vector<std::string>{signals::kCpuWait}));
  return ran_short_of_cpu(run, phases, waits) ? "short of CPU" : "";
}

std::string letter(std::size_t side) {
  constexpr std::size_t kLetters = 26;
  std::string name(1, static_cast<char>('A' + side % kLetters));
  return side < kLetters ? name : name + std::to_string(side / kLetters);
}

bool Comparison::has(DifferenceClass word) const {
  for (const ComparedExperiment& experiment : experiments) {
    for (const ComparedQuantity& quantity : experiment.quantities) {
      if (std::ranges::count(quantity.differences, word, &Difference::word) > 0) return true;
    }
  }
  return false;
}

std::vector<std::string> Comparison::doubts() const {
  std::vector<std::string> all;
  for (const std::string& why : incomplete) all.push_back(why + ".");
  for (const ComparedExperiment& experiment : experiments) {
    for (const std::string& doubt : doubts_about(experiment)) {
      all.push_back(fmt::format("{}: {}.", experiment.title, doubt));
    }
  }
  for (const SkippedExperiment& skipped : not_compared) {
    if (!skipped.is_new) all.push_back(fmt::format("{}: {}.", skipped.title, skipped.why));
  }
  return all;
}

RunVerdict Comparison::verdict(bool with_failures) const {
  const bool last_fails = std::ranges::any_of(
      failures, [&](const Failure& failure) { return failure.fails_run && failure.side + 1 == arguments.size(); });
  if (has(DifferenceClass::kRegression) || (with_failures && last_fails)) return RunVerdict::kFailed;
  return is_conclusive() ? RunVerdict::kPassed : RunVerdict::kInconclusive;
}

Result<Comparison> compare_runs(const Store& store, std::span<const std::string> arguments, const std::string& cluster,
                                const Progress& progress) {
  ZQ_TRY(const auto selected, select_sides(store, arguments, cluster));
  std::size_t done = 0, count = 0;
  for (const std::vector<RunRecord>& runs : selected) count += runs.size();
  const auto begin_run = [&] {
    if (progress) progress(done++, count);
  };

  Comparison comparison{.arguments = {arguments.begin(), arguments.end()}};
  ZQ_TRY(std::vector<Candidates> groups, group(store, selected));
  for (Candidates& candidates : groups) {
    ComparedExperiment experiment{
        .title = candidates.title, .caveat = candidates.caveat, .path = candidates.path, .text = candidates.text};
    std::vector<std::vector<MeasuredRun>> measured;
    const std::size_t first_failure = comparison.failures.size();
    for (const std::vector<RunRecord>& runs : candidates.sides) {
      ZQ_TRY(std::vector<MeasuredRun> side, measure_side(store, runs, experiment.sides.emplace_back(), begin_run));
      ZQ_TRY(std::vector<Failure> failures, find_failures(store, experiment.sides.back(), side));
      for (Failure& failure : failures) {
        failure.side = measured.size();
        failure.experiment = experiment.title;
        comparison.failures.push_back(std::move(failure));
      }
      if (candidates.has_other_texts) std::ranges::for_each(side, leave_out_totals);
      measured.push_back(std::move(side));
      comparison.ended_by_limit += experiment.sides.back().ended_by_limit;
    }
    const auto filled =
        static_cast<std::size_t>(std::ranges::count_if(measured, [](const auto& side) { return !side.empty(); }));
    if (filled < std::min<std::size_t>(2, arguments.size())) {
      for (Failure& failure : comparison.failures | std::views::drop(first_failure)) failure.is_compared = false;
      comparison.not_compared.push_back({.title = candidates.title,
                                         .caveat = candidates.caveat,
                                         .why = missing(candidates, experiment.sides),
                                         .is_new = std::all_of(candidates.sides.begin(), candidates.sides.end() - 1,
                                                               [](const auto& side) { return side.empty(); })});
      continue;
    }
    for (QuantityValues& quantity : quantities_of(measured)) {
      experiment.quantities.push_back(compare_sides(std::move(quantity)));
    }
    if (candidates.has_other_texts) {
      experiment.warnings.emplace_back(
          "The runs are from other versions of zonequake or had other options, so totals such as failed requests are "
          "left out.");
    }
    find_setup_differences(experiment.sides);
    experiment.judged_differently = judged_differently(measured);
    comparison.experiments.push_back(std::move(experiment));
  }
  explain_texts(comparison);
  std::ranges::stable_sort(comparison.failures, std::greater{}, &Failure::side);

  std::vector<ComparedQuantity*> report;
  for (ComparedExperiment& experiment : comparison.experiments) {
    for (ComparedQuantity& quantity : experiment.quantities) report.push_back(&quantity);
  }
  comparison.family = classify_differences(report);
  for (ComparedExperiment& experiment : comparison.experiments) add_warnings(experiment);
  return comparison;
}

std::vector<Failure> failures_of(std::span<const MeasuredRun> runs) {
  std::vector<Failure> failures;
  const auto add = [&](RunId run, const Failure& failure) {
    auto same = std::ranges::find_if(
        failures, [&](const Failure& other) { return other.id == failure.id && other.fails_run == failure.fails_run; });
    if (same == failures.end()) same = failures.insert(same, failure);
    add_once(same->runs, run);
    same->of = runs.size();
  };
  for (const MeasuredRun& run : runs) {
    for (const InvariantViolation& violation : run.invariants.violations) {
      const InvariantType& type = type_of(violation.code);
      const bool is_expected = contains(run.expected_invariants, violation.code);
      if (type.of == InvariantClass::kNote && !is_expected) continue;
      add(run.id, {.id = fmt::format("invariant.{}", type.name),
                   .text = fmt::format("{} [{}]", violation.full_text(), type.name),
                   .fails_run = (violation.fails_run() || is_expected) && violation.assumptions.empty()});
    }
  }
  for (const MeasuredRun& run : runs) {
    for (const Check& verdict : run.verdicts) {
      const bool is_known = verdict.verdict == VerdictKind::kKnownDeviation;
      if (!is_known && !verdict.is_refuted()) continue;
      add(run.id, {.id = "expectation." + verdict.expectation,
                   .text = fmt::format("The expectation \"{}\" did not hold{}", verdict.title,
                                       is_known ? " (a known deviation)" : ""),
                   .fails_run = !is_known});
    }
  }
  return failures;
}

}  // namespace zq::comparison
