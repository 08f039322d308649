#include "results/verdict/expectations/judge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <tuple>

#include "agent/base/list.h"
#include "results/verdict/expectations/always.h"
#include "results/verdict/expectations/app_subjects.h"
#include "results/verdict/expectations/compiled_expression.h"
#include "results/verdict/expectations/dry_runs.h"
#include "results/verdict/expectations/eventually.h"
#include "results/verdict/expectations/failover.h"
#include "results/verdict/expectations/interval.h"
#include "results/verdict/expectations/lost_nodes.h"
#include "results/verdict/expectations/narrator.h"
#include "results/verdict/expectations/rescheduling.h"
#include "results/verdict/expectations/sweep.h"
#include "results/verdict/expectations/timeline.h"
#include "results/verdict/expectations/window_series.h"

namespace zq {
namespace {

// Longer deadlines (`within`) mean "at any time", and are clamped so that they do not overflow.
constexpr double kLongestBoundSeconds = 1e9;

Verdict not_evaluated(std::string why) {
  Verdict verdict;
  decide(verdict, VerdictCode::kNotEvaluated, std::move(why));
  return verdict;
}

// If the condition is only about coordinators, gives it their own bounds, which the variables have as "SYSTEM.NAME".
// Other conditions keep the most cautious bound of all systems, because masters and apps wait for their coordinator.
void use_own_bounds(const Expression& condition, std::span<const Series> series, JudgeContext& context) {
  std::set<std::string> systems;
  bool only_coordinators = true;
  for_each_node(condition.root(), [&](const ExprNode& node) {
    const auto* const aggregate = std::get_if<AggregateExpr>(&node.value);
    if (aggregate == nullptr) return;
    only_coordinators &=
        signals::kCoordinatorFamily.has(aggregate->signal) || signals::kWriteFamily.has(aggregate->signal);
    AggregateExpr recorded = *aggregate;  // the series of changes() and increase() are derived later
    recorded.function = SeriesFunction::kValue;
    for (const Series* member : matching_series(recorded, context, refs_to(series))) {
      if (member->labels.contains("system")) systems.insert(member->labels.at("system"));
    }
  });
  if (!only_coordinators || systems.size() != 1) return;
  for (auto& [name, value] : context.variables) {
    const auto own = context.variables.find(*systems.begin() + "." + name);
    if (own == context.variables.end()) continue;
    value = own->second;
    context.assumptions[name] = context.assumptions[own->first];
  }
}

// Returns whether a state was already wrong when it was first seen in its phase, which may thus have begun too early.
bool begins_violated(const Expectation& expectation, const Timeline& timeline) {
  if (expectation.has_bound() || timeline.counts_events()) return false;
  if (contains(expectation.condition.signals(), std::string(signals::kWriteLost))) return false;
  for (const TruthSpan& span : timeline.spans()) {
    if (span.first.truth != Truth::kUnknown) return span.first.truth == Truth::kFalse;
  }
  return false;
}

// Returns the assumptions without which a refuted expectation might have held.
Assumptions assumptions_behind(const Expectation& expectation, const JudgeContext& context, const Timeline& timeline) {
  std::vector<std::string> names = expectation.condition.variables();
  if (expectation.within) std::ranges::copy(expectation.within->variables(), std::back_inserter(names));
  const auto add_length = [&](const PhaseWindow& phase, bool is_deadline) {
    if (!context.lengths.contains(phase.name)) return;
    for (const std::string& name : context.lengths.at(phase.name).variables()) {
      if (is_deadline || is_earliest_reaction(name)) names.push_back(name);
    }
  };
  const auto own = std::ranges::find(context.phases, expectation.during, &PhaseWindow::name);
  add_length(*own, false);
  if (own != context.phases.begin()) add_length(*std::prev(own), begins_violated(expectation, timeline));
  Assumptions all;
  for (const auto& [name, assumed] : context.assumptions) {
    if (contains(names, name)) all.insert(assumed.begin(), assumed.end());
  }
  return all;
}

Verdict judge_series(const Expectation& expectation, const JudgeContext& of_run, std::span<const Series> series) {
  JudgeContext context = of_run.in_phase(expectation.during);
  use_own_bounds(expectation.condition, series, context);
  const PhaseWindow* first = find_phase(context, expectation.during);
  if (first == nullptr || first->until <= first->from) {
    return not_evaluated(fmt::format("phase '{}' never ran", expectation.during));
  }
  const PhaseWindow* last = find_phase(context, expectation.last_phase());
  const PhaseWindow window{.name = last == first ? first->name : first->name + "' through '" + expectation.through,
                           .from = first->from + context.skipped,
                           .until = (last == nullptr ? context.phases.back() : *last).until};
  if (window.until <= window.from) return not_evaluated("its phases are too short");
  const WindowSeries read = series_in_window(expectation.condition, series, window.from, context.phases.back().until);
  const auto compiled = compile(expectation.condition, expectation.temporal == Temporal::kNever, context, read.all);
  if (!compiled) return not_evaluated(compiled.error().message);
  const Timeline timeline(*compiled, series, window, context.uncertainty);

  Verdict verdict;
  std::optional<MonoTime> forgotten;
  if (expectation.has_bound()) {
    if (!expectation.within) return not_evaluated("the expectation has no time limit (the key `within`)");
    const auto within = evaluate_number(*expectation.within, context, series, window.from);
    if (!within) return not_evaluated(within.error().message);
    if (!within->is_point() || within->low < 0) {
      return not_evaluated(fmt::format("the bound '{}' {}", expectation.within->text(),
                                       within->is_point() ? "is negative" : "is unknown"));
    }
    const Nanos limit = from_seconds(std::min(within->low, kLongestBoundSeconds));
    if (awaits_rescheduling(expectation) && contains(expectation.condition.variables(), "replicas"))
      forgotten = forgotten_deadline(context, series, window.from, std::min(window.from + limit, window.until));
    verdict = judge_bounded(timeline, expectation, forgotten ? *forgotten - window.from : limit);
  } else {
    verdict = judge_always(timeline, expectation);
  }
  if (forgotten) {
    verdict.evidence += "; the bound ended early, as the scheduler did not queue a missing instance within launch_max";
  } else if (verdict.kind == VerdictKind::kRefuted && verdict.code != VerdictCode::kAlreadyTrue) {
    // The options come first, because summaries truncate the evidence.
    if (const Assumptions assumed = assumptions_behind(expectation, context, timeline); !assumed.empty())
      decide(verdict, VerdictCode::kAssumption, describe_assumptions(assumed) + "; " + verdict.evidence);
  }
  if (last == nullptr && verdict.kind == VerdictKind::kConfirmed) {
    return not_evaluated(fmt::format("phase '{}' never ran", expectation.through));
  }
  return verdict;
}

// Adds the rule of lost_nodes.h to judge_series().
Verdict judge_subject(const Expectation& expectation, const JudgeContext& context, std::span<const Series> series) {
  Verdict verdict = judge_series(expectation, context, series);
  if (context.lost_nodes.empty() || verdict.code == VerdictCode::kNotEvaluated) return verdict;
  const auto judge_remaining = [&](MonoTime since) {
    return judge_series(expectation, context, remaining_series(expectation, context, series, since));
  };
  const auto holds = [](const Verdict& result) { return result.kind == VerdictKind::kConfirmed; };
  // A lost node cannot be seen to recover in a later phase, but it may go on violating a safety property there.
  const bool is_safety = expectation.temporal == Temporal::kAlways || expectation.temporal == Temporal::kNever;
  Verdict unchanged = judge_remaining(is_safety ? MonoTime{} : find_phase(context, expectation.during)->from);
  if (verdict.code == VerdictCode::kNoData && holds(unchanged) && holds(judge_remaining(MonoTime::max()))) {
    unchanged.evidence += "; lost nodes were observed only until their loss";
    return unchanged;
  }
  // The lost nodes' gaps would hide the one that keeps the expectation undecided.
  if (verdict.code == VerdictCode::kNoData && unchanged.code == VerdictCode::kNoData) return unchanged;
  // With `known`, the end of a series can decide a condition.
  if (verdict.kind != VerdictKind::kInconclusive && holds(verdict) != holds(unchanged))
    decide(verdict, VerdictCode::kNoData, verdict.evidence + "; but that depends on the missing data of a lost node");
  return verdict;
}

// Gives an app its own count and bounds, which the variables have as "APP.NAME".
JudgeContext about_subject(JudgeContext context, const std::string& subject) {
  context.subject = subject;
  if (!subject.empty()) context.variables["replicas"] = 0;  // the condition adds what a workload desires
  for (const char* const name : {"replicas", "reschedule_max", "reschedule_new_leader_max"}) {
    const auto own = context.variables.find(subject + "." + name);
    if (own == context.variables.end()) continue;
    context.variables[name] = own->second;
    context.assumptions[name] = context.assumptions[own->first];
  }
  return context;
}

// Returns the worst verdict of the expectation's subjects, with the names of those that share it.
Verdict judge_statement(const Expectation& expectation, const JudgeContext& of_run, std::span<const Series> series) {
  const auto subjects = subjects_of(expectation, of_run, series);
  if (!subjects) return judge_subject(expectation, of_run, series);
  if (subjects->empty()) return not_evaluated("it applies to no app of the cluster");
  std::vector<std::pair<std::string, Verdict>> all;
  for (const std::string& subject : *subjects) {
    const JudgeContext context = about_subject(of_run, subject);
    all.emplace_back(subject.empty() ? "the canaries" : subject, judge_subject(expectation, context, series));
  }
  std::ranges::stable_sort(all, {}, [](const auto& entry) {
    const Verdict& of = entry.second;
    return std::tuple(of.kind != VerdictKind::kRefuted, of.kind == VerdictKind::kConfirmed, of.margin);
  });
  Verdict worst = all.front().second;
  std::vector<std::string> others;
  for (const auto& [name, verdict] : std::span(all).subspan(1)) {
    if (verdict.kind == worst.kind && verdict.kind != VerdictKind::kConfirmed) others.push_back(name);
  }
  const std::string also = others.empty() ? "" : fmt::format(" (also {})", fmt::join(others, ", "));
  worst.evidence = fmt::format("{}{}: {}", all.front().first, also, worst.evidence);
  return worst;
}

// Returns when a known deviation stops being an excuse: at the bound of its confirmed `instead`, or with its phases.
MonoTime end_of_deviation(const Expectation& instead, const Verdict& confirmed, const JudgeContext& context) {
  if (!instead.has_bound()) return find_phase(context, instead.last_phase())->until;
  return find_phase(context, instead.during)->from + from_seconds(*confirmed.bound) + instead.hold;
}

// Returns whether the condition holds at some time after `since`, and is then violated for longer than it tolerates.
bool fails_anew(const Expectation& expectation, const JudgeContext& of_run, std::span<const Series> series,
                MonoTime since) {
  if (expectation.temporal == Temporal::kOnce) return false;  // its condition need not last
  JudgeContext context = of_run.in_phase(expectation.during);
  use_own_bounds(expectation.condition, series, context);
  const PhaseWindow* const last = find_phase(context, expectation.last_phase());
  const MonoTime until = (last == nullptr ? context.phases.back() : *last).until;
  const WindowSeries read = series_in_window(expectation.condition, series, since, context.phases.back().until);
  const auto compiled = compile(expectation.condition, expectation.temporal == Temporal::kNever, context, read.all);
  if (!compiled) return true;
  bool has_held = false;
  Nanos violated{};
  for (const TruthSpan& span : truth_spans(*compiled, since, until)) {
    if (span.first.truth == Truth::kTrue) has_held = true;
    if (span.first.truth == Truth::kFalse && has_held) violated += span.length();
  }
  const Nanos tolerated = expectation.tolerate.of(until - find_phase(context, expectation.during)->from);
  return violated > tolerated + context.uncertainty;
}

// Calls `visit` with each aggregate over a user-defined signal and its series.
template <class Visitor>
void for_each_own(const Expression& condition, const JudgeContext& context, std::span<const Series> series,
                  const Visitor& visit) {
  for_each_node(condition.root(), [&](const ExprNode& node) {
    const auto* const aggregate = std::get_if<AggregateExpr>(&node.value);
    if (aggregate == nullptr || !own_signal(aggregate->signal)) return;
    visit(node, matching_series(*aggregate, context, refs_to(series)));
  });
}

// Returns the context as it would be if the bounds were known to have these values.
JudgeContext supposing(const std::map<std::string, double>& variables, const Expectation& expectation,
                       const JudgeContext& assumed) {
  JudgeContext context = assumed;
  context.variables = variables;
  // An early reaction needs a shorter setting, and there is no plausible minimum.
  std::erase_if(context.assumptions, [](const auto& entry) {
    return !is_earliest_reaction(entry.first.substr(entry.first.rfind('.') + 1));
  });
  // Without `within`, the deadline is the end of the previous phase, which would have lasted longer.
  const auto own = std::ranges::find(context.phases, expectation.during, &PhaseWindow::name);
  if (expectation.has_bound() || own == context.phases.begin()) return context;
  if (const auto lasts = context.lengths.find(std::prev(own)->name); lasts != context.lengths.end()) {
    const auto supposed = evaluate_number(lasts->second, context, {}, own->from);
    const auto actual = evaluate_number(lasts->second, assumed, {}, own->from);
    const double longer = supposed && actual ? supposed->low - actual->low : kLongestBoundSeconds;
    context.skipped = from_seconds(std::clamp(longer, 0.0, kLongestBoundSeconds));
  }
  return context;
}

Verdict judge_with_allowances(const Expectation& expectation, const JudgeContext& context,
                              std::span<const Series> series) {
  const auto judge_in = [&](const JudgeContext& given) {
    return judge_with_dry_runs(expectation, given, series, [](const auto&... arguments) {
      return judge_with_failover(arguments..., judge_statement);
    });
  };
  Verdict verdict = judge_in(context);
  if (verdict.code != VerdictCode::kAssumption) return verdict;
  // A condition may also use a bound as a lower limit, so the expectation must fail at both ends of the range.
  std::map<std::string, double> minima = context.variables;
  for (const auto& [name, assumed] : context.assumptions) {
    if (!assumed.empty() && minima.contains(name)) minima[name] = 0;
  }
  if (judge_in(supposing(minima, expectation, context)).kind != VerdictKind::kRefuted) return verdict;
  Verdict at_maxima = judge_in(supposing(context.maxima, expectation, context));
  if (at_maxima.kind != VerdictKind::kRefuted) return verdict;
  at_maxima.evidence += fmt::format("; that allows {} times the default of each assumed setting", kPlausibleFactor);
  return at_maxima;
}

// Judges an expectation in each of the phases that its key `among` lists, and stops at the first in which it fails.
Verdict search(const Expectation& expectation, const JudgeContext& context, std::span<const Series> series) {
  Verdict verdict;
  std::vector<std::string> parts, held;
  const auto close = [&] {
    if (!held.empty()) parts.push_back(fmt::format("held in {}", fmt::join(held, ", ")));
    held.clear();
  };
  Expectation single = expectation;
  for (const std::string& phase : expectation.among) {
    single.during = phase;
    const Verdict there = judge_with_allowances(single, context, series);
    if (there.kind == VerdictKind::kConfirmed) {
      held.push_back(phase);
      verdict.held_in.push_back(phase);
      continue;
    }
    close();
    const bool failed = there.kind == VerdictKind::kRefuted;
    parts.push_back(fmt::format("{} in {}: {}", failed ? "did not hold" : "unknown", phase, there.evidence));
    if (!failed) continue;
    verdict.at = there.at;
    verdict.failed_in = phase;
    break;
  }
  close();
  decide(verdict, VerdictCode::kSearched, fmt::format("{}", fmt::join(parts, "; ")));
  return verdict;
}

}  // namespace

JudgeContext JudgeContext::in_phase(const std::string& phase) const {
  JudgeContext there = *this;
  const auto others = selected_in.find(phase);
  if (others == selected_in.end()) return there;
  for (const auto& [name, zones] : others->second.zones) there.selected_zones[name] = zones;
  for (const auto& [name, nodes] : others->second.nodes) there.selected_nodes[name] = nodes;
  return there;
}

Verdict judge_expectation(const Expectation& expectation, const JudgeContext& context, std::span<const Series> series) {
  Verdict verdict = expectation.among.empty() ? judge_with_allowances(expectation, context, series)
                                              : search(expectation, context, series);
  verdict.expectation = expectation.id;
  // A failure that a CPU shortage or an assumption could explain may still be caused by a known bug.
  if (verdict.kind != VerdictKind::kRefuted && verdict.code != VerdictCode::kShortOfCpu &&
      verdict.code != VerdictCode::kAssumption) {
    return verdict;
  }
  for (const KnownDeviation& deviation : context.known_deviations) {
    if (deviation.expectation != expectation.id) continue;
    const Verdict instead = judge_statement(deviation.instead, context, series);
    if (instead.kind != VerdictKind::kConfirmed) continue;
    if (fails_anew(expectation, context, series, end_of_deviation(deviation.instead, instead, context))) {
      verdict.evidence += fmt::format("; it also failed after the known deviation {} had ended", deviation.id);
      continue;
    }
    verdict.kind = VerdictKind::kKnownDeviation;
    verdict.deviation = deviation.id;
    // Say first what the system does instead, because summaries truncate the evidence text.
    verdict.evidence = fmt::format("{}; this is the known deviation {}: {}; {}", deviation.instead.title, deviation.id,
                                   verdict.evidence, instead.evidence);
    break;
  }
  return verdict;
}

std::vector<Verdict> judge_all(const Experiment& experiment, const JudgeContext& context,
                               std::span<const Series> series) {
  std::vector<Verdict> verdicts;
  for (const Expectation& expectation : experiment.expectations) {
    verdicts.push_back(judge_expectation(expectation, context, series));
  }
  return verdicts;
}

Result<std::optional<bool>> evaluate_condition(const Expression& condition, const JudgeContext& context,
                                               std::span<const Series> series, MonoTime at) {
  ZQ_TRY(const CompiledExpression compiled, compile(condition, false, context, refs_to(series)));
  Truth truth = evaluation_at(compiled, at).truth;
  if (truth == Truth::kUnknown && !context.lost_nodes.empty()) {
    SeriesRefs remaining = refs_to(series);
    std::erase_if(remaining, [&](const Series* time_series) { return has_departed(*time_series, context, at); });
    ZQ_TRY(const CompiledExpression without, compile(condition, false, context, remaining));
    truth = evaluation_at(without, at).truth;
  }
  if (truth == Truth::kUnknown) return std::optional<bool>{};
  return std::optional<bool>{truth == Truth::kTrue};
}

std::vector<const Series*> selected_series(const AggregateExpr& aggregate, const JudgeContext& context,
                                           std::span<const Series> series) {
  return matching_series(aggregate, context, refs_to(series));
}

std::vector<std::string> silent_own_signals(const Expression& condition, const JudgeContext& context,
                                            std::span<const Series> series, MonoTime at) {
  std::vector<std::string> silent;
  for_each_own(condition, context, series, [&](const ExprNode& node, const auto& members) {
    if (members.empty()) add_once(silent, describe(node));
    for (const Series* member : members) {
      if (!member->at(at)) add_once(silent, describe(*member));
    }
  });
  return silent;
}

std::set<std::pair<std::string, std::string>> used_own_signals(const Expression& condition, const JudgeContext& context,
                                                               std::span<const Series> series) {
  std::set<std::pair<std::string, std::string>> requested;
  for_each_own(condition, context, series, [&](const ExprNode&, const auto& members) {
    for (const Series* member : members) {
      requested.emplace(*own_signal(member->signal), label_of(*member, "node"));
    }
  });
  return requested;
}

std::vector<std::string> checks_never_healthy(const Experiment& experiment, std::span<const Series> series,
                                              MonoTime since, MonoTime until) {
  std::map<std::string, bool> was_healthy;  // per health check, keyed by its signal NAME.ok
  for (const Series& time_series : series) {
    if (!signals::is_health_check(time_series.signal)) continue;
    bool& healthy = was_healthy[time_series.signal];
    for (std::size_t i = 0; i < time_series.segments.size() && !healthy; ++i) {
      const Segment& segment = time_series.segments[i];
      healthy = segment.value == 1 && segment.from < until && segment_end(time_series, i) > since;
    }
  }
  std::vector<std::string> names;
  for (const Expectation& expectation : experiment.expectations) {
    for (const std::string& signal : expectation.condition.signals()) {
      const std::string name(own_signal(signal).value_or(""));
      const auto found = was_healthy.find(name + signals::kOwnOk);
      if (found != was_healthy.end() && !found->second) add_once(names, name);
    }
  }
  return names;
}

Result<TimeHeld> time_held(const Expression& condition, const JudgeContext& context, std::span<const Series> series,
                           MonoTime from, MonoTime until) {
  ZQ_TRY(const CompiledExpression compiled, compile(condition, false, context, refs_to(series)));
  TimeHeld time;
  for (const TruthSpan& span : truth_spans(compiled, from, until)) {
    if (span.first.truth == Truth::kTrue) time.surely += span.length();
    if (span.first.truth == Truth::kUnknown) time.perhaps += span.length();
    if (span.first.truth != Truth::kUnknown) time.to_the_end = span.first.truth == Truth::kTrue;
  }
  return time;
}

}  // namespace zq
