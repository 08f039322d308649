#include "controller/judge/judge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "agent/base/list.h"
#include "controller/judge/compiled_expression.h"
#include "controller/judge/interval.h"
#include "controller/judge/narrator.h"
#include "controller/judge/sweep.h"
#include "controller/judge/temporal.h"

namespace zq {
namespace {

Verdict inconclusive(std::string why) {
  Verdict verdict;
  verdict.evidence = std::move(why);
  return verdict;
}

Verdict judge_statement(const Expectation& expectation, const JudgeContext& of_run,
                        std::span<const Series> series) {
  const JudgeContext context = of_run.in_phase(expectation.during);
  const PhaseWindow* phase = find_phase(context, expectation.during);
  if (phase == nullptr || phase->until <= phase->from) {
    return inconclusive(fmt::format("phase '{}' never ran", expectation.during));
  }
  const bool never = expectation.temporal == Temporal::kNever;
  const auto compiled = compile(expectation.condition, never, context, series);
  if (!compiled) return inconclusive(compiled.error().message);
  if (expectation.temporal != Temporal::kEventually) {
    return judge_throughout({*compiled, series, *phase, expectation.hold, context.uncertainty});
  }
  if (!expectation.within) return inconclusive("`eventually` has no bound `within`");
  const auto within = evaluate_number(*expectation.within, context, series, phase->from);
  if (!within) return inconclusive(within.error().message);
  if (!within->is_point() || within->low < 0) {
    return inconclusive(fmt::format("the bound '{}' {}", expectation.within->text(),
                                    within->is_point() ? "is negative" : "is unknown"));
  }
  MonoTime end_of_record = phase->until;
  for (const PhaseWindow& other : context.phases) {
    end_of_record = std::max(end_of_record, other.until);
  }
  Verdict verdict =
      judge_eventually({*compiled, series, *phase, expectation.hold, context.uncertainty},
                       within->low, end_of_record);
  verdict.watched = to_seconds(end_of_record - phase->from);
  return verdict;
}

// `visit` gets each aggregate of the user's own signals, and the indices of its series.
template <class Visitor>
void for_each_own(const Expression& condition, const JudgeContext& context,
                  std::span<const Series> series, const Visitor& visit) {
  for_each_node(condition.root(), [&](const ExprNode& node) {
    const auto* const aggregate = std::get_if<AggregateExpr>(&node.value);
    if (aggregate == nullptr || !own_signal(aggregate->signal)) return;
    visit(node, matching_series(*aggregate, context, series));
  });
}

std::vector<Series> without_cpu_wait(std::span<const Series> series) {
  std::vector<Series> others;
  std::ranges::copy_if(series, std::back_inserter(others),
                       [](const Series& one) { return one.signal != kCpuWait; });
  return others;
}

// Phase by phase, up to the first in which it did not hold.
Verdict search(const Expectation& expectation, const JudgeContext& context,
               std::span<const Series> series) {
  Verdict verdict;
  verdict.kind = VerdictKind::kFound;
  std::vector<std::string> parts, held;
  const auto close = [&] {
    if (!held.empty()) parts.push_back(fmt::format("held in {}", fmt::join(held, ", ")));
    held.clear();
  };
  Expectation one = expectation;
  for (const std::string& phase : expectation.among) {
    one.during = phase;
    const Verdict there = judge_statement(one, context, series);
    if (there.kind == VerdictKind::kConfirmed) {
      held.push_back(phase);
      continue;
    }
    close();
    const bool failed = there.kind == VerdictKind::kRefuted;
    parts.push_back(
        fmt::format("{} in {}: {}", failed ? "did not hold" : "unknown", phase, there.evidence));
    if (!failed) continue;
    verdict.at = there.at;
    break;
  }
  close();
  verdict.evidence = fmt::format("{}", fmt::join(parts, "; "));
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

std::string_view to_string(VerdictKind kind) {
  static constexpr std::string_view kNames[] = {"confirmed", "refuted", "inconclusive",
                                                "known-deviation", "found"};
  return kNames[static_cast<std::size_t>(kind)];
}

Verdict judge_expectation(const Expectation& expectation, const JudgeContext& context,
                          std::span<const Series> series) {
  Verdict verdict = expectation.among.empty() ? judge_statement(expectation, context, series)
                                              : search(expectation, context, series);
  verdict.expectation = expectation.id;
  if (verdict.kind == VerdictKind::kConfirmed || verdict.kind == VerdictKind::kFound) {
    return verdict;
  }
  for (const KnownDeviation& deviation : context.known_deviations) {
    if (deviation.expectation != expectation.id) continue;
    // What a shortage of CPU would excuse may be the known deviation all the same.
    if (verdict.kind == VerdictKind::kInconclusive &&
        judge_statement(expectation, context, without_cpu_wait(series)).kind !=
            VerdictKind::kRefuted) {
      break;
    }
    const Verdict instead = judge_statement(deviation.instead, context, series);
    if (instead.kind != VerdictKind::kConfirmed) continue;
    verdict.kind = VerdictKind::kKnownDeviation;
    // Who reads only the beginning has to learn that it is known.
    verdict.evidence = fmt::format("this is the known deviation {}: {}; {}", deviation.id,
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

Result<std::optional<bool>> evaluate_condition(const Expression& condition,
                                               const JudgeContext& context,
                                               std::span<const Series> series, MonoTime at) {
  ZQ_TRY(const CompiledExpression compiled, compile(condition, false, context, series));
  const Truth truth = truth_at(compiled, series, at);
  if (truth == Truth::kUnknown) return std::optional<bool>{};
  return std::optional<bool>{truth == Truth::kTrue};
}

std::vector<std::string> silent_own_signals(const Expression& condition,
                                            const JudgeContext& context,
                                            std::span<const Series> series, MonoTime at) {
  std::vector<std::string> silent;
  for_each_own(condition, context, series, [&](const ExprNode& node, const auto& members) {
    if (members.empty()) add_once(silent, describe(node));
    for (const std::uint32_t member : members) {
      if (!series[member].at(at)) add_once(silent, describe(series[member]));
    }
  });
  return silent;
}

std::set<std::pair<std::string, std::string>> asked_own_signals(const Expression& condition,
                                                                const JudgeContext& context,
                                                                std::span<const Series> series) {
  std::set<std::pair<std::string, std::string>> asked;
  for_each_own(condition, context, series, [&](const ExprNode&, const auto& members) {
    for (const std::uint32_t member : members) {
      const Labels& labels = series[member].labels;
      const auto node = labels.find("node");
      asked.emplace(*own_signal(series[member].signal), node == labels.end() ? "" : node->second);
    }
  });
  return asked;
}

Result<TimeHeld> time_held(const Expression& condition, const JudgeContext& context,
                           std::span<const Series> series, MonoTime from, MonoTime until) {
  ZQ_TRY(const CompiledExpression compiled, compile(condition, false, context, series));
  TimeHeld time;
  for_each_span(compiled, series, from, until, [&](const TruthSpan& run) {
    if (run.first.truth == Truth::kTrue) time.surely += run.until - run.from;
    if (run.first.truth == Truth::kUnknown) time.perhaps += run.until - run.from;
    if (run.first.truth != Truth::kUnknown) time.to_the_end = run.first.truth == Truth::kTrue;
    return true;
  });
  return time;
}

bool was_short_of_cpu(std::span<const Series> series, MonoTime from, MonoTime until) {
  return until > from && stood_still(waited_for_cpu(series, from, until), until - from);
}

}  // namespace zq
