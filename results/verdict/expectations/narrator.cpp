#include "results/verdict/expectations/narrator.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <optional>
#include <set>

namespace zq {
namespace {

constexpr std::size_t kMostNamed = 3;  // most series listed in one sentence

// Returns a text like "A, B, C and 4 more".
std::string name_some(const std::vector<std::string>& all) {
  const std::span<const std::string> named(all.data(), std::min(all.size(), kMostNamed));
  const std::size_t more = all.size() - named.size();
  if (more == 0) return fmt::format("{}", fmt::join(named, ", "));
  return fmt::format("{} and {} more", fmt::join(named, ", "), more);
}

std::string_view symbol(MatchOp op) {
  static constexpr std::string_view kSymbols[] = {"=", "!=", "=~", "!~"};
  return kSymbols[static_cast<std::size_t>(op)];
}

std::string describe_aggregate(const AggregateExpr& aggregate) {
  static constexpr std::string_view kNames[] = {"sum", "min", "max", "count"};
  std::vector<std::string> labels;
  for (const LabelMatcher& matcher : aggregate.matchers) {
    const std::string_view quote = matcher.quoted ? "\"" : "";
    labels.push_back(fmt::format("{}{}{}{}{}", matcher.label, symbol(matcher.op), quote, matcher.value, quote));
  }
  std::string selector = aggregate.signal;
  if (!labels.empty()) selector += fmt::format("{{{}}}", fmt::join(labels, ", "));
  if (aggregate.function != SeriesFunction::kValue) {
    selector = fmt::format("{}({})", to_string(aggregate.function), selector);
  }
  std::string text =
      fmt::format("{}({}{}", kNames[static_cast<std::size_t>(aggregate.op)], aggregate.known ? "known " : "", selector);
  if (aggregate.filter) {
    text += fmt::format(" {} {}", describe(aggregate.filter->first), describe(aggregate.filter->second));
  }
  return text + ")";
}

std::string describe_arithmetic(const ArithmeticExpr& arithmetic) {
  // Each operator's function name, if it has one, and the separator between its operands.
  static constexpr std::pair<std::string_view, std::string_view> kWritten[] = {
      {"", " + "}, {"", " - "}, {"", " * "}, {"", " / "}, {"min", ", "}, {"max", ", "}};
  const auto& [function, between] = kWritten[static_cast<std::size_t>(arithmetic.op)];
  std::vector<std::string> operands;
  for (const ExprPtr& operand : arithmetic.operands) {
    std::string text = describe(*operand);
    const auto* inner = std::get_if<ArithmeticExpr>(&operand->value);
    const bool wrap = function.empty() && inner != nullptr && inner->op < ArithmeticOp::kMin;
    operands.push_back(wrap ? fmt::format("({})", text) : std::move(text));
  }
  const std::string text = fmt::format("{}", fmt::join(operands, between));
  return function.empty() ? text : fmt::format("{}({})", function, text);
}

std::string describe_value(const std::optional<double>& value) { return value ? describe(*value) : "unknown"; }

// A change of a series' value. An empty value is unknown.
struct Change {
  MonoTime at;
  std::optional<double> before;
  std::optional<double> after;
  bool first = false;  // this is the series' first sample
};

// Returns the series' last change at or before `time`.
std::optional<Change> last_change(const Series& series, MonoTime time) {
  const auto& segments = series.segments;
  const auto begun = std::ranges::upper_bound(segments, time, {}, &Segment::from);
  for (auto i = static_cast<std::size_t>(begun - segments.begin()); i-- > 0;) {
    const Segment& segment = segments[i];
    const MonoTime end = segment_end(series, i);
    const bool fell_silent = i + 1 == segments.size() || end < segments[i + 1].from;
    if (segment.value && fell_silent && end <= time) return Change{end, segment.value, {}, false};
    if (i == 0) return Change{segment.from, {}, segment.value, true};
    const bool silence = segment_end(series, i - 1) < segment.from;
    const auto before = silence ? std::nullopt : segments[i - 1].value;
    if (before != segment.value) return Change{segment.from, before, segment.value, false};
  }
  return std::nullopt;
}

using SeriesChanges = std::vector<std::pair<const Series*, Change>>;

// Returns those of the series that changed last at or before `time`, each with its change.
SeriesChanges latest_changes(const std::vector<const Series*>& all, MonoTime time) {
  SeriesChanges changes;
  for (const Series* series : all) {
    const auto change = last_change(*series, time);
    if (!change || (!changes.empty() && change->at < changes.front().second.at)) continue;
    if (!changes.empty() && change->at > changes.front().second.at) changes.clear();
    changes.emplace_back(series, *change);
  }
  return changes;
}

// Returns whether a series, after this change, is on the wrong side of a false comparison of its aggregate.
bool violates(const Change& change, const CompiledAggregate& aggregate, CompareOp op, const Measure& measure) {
  const bool is_too_low = op == CompareOp::kGreater || measure.measured < measure.bound;
  // With `known`, a series lowers the aggregate by losing its value.
  if (!change.after) return aggregate.known && is_too_low && aggregate.op != AggregateOp::kMin && change.before > 0.0;
  const double value = *change.after;
  const bool is_counted = !aggregate.filter || compare(aggregate.filter->first, value, aggregate.filter->second);
  switch (aggregate.op) {
    case AggregateOp::kCount:
      return is_too_low ? !is_counted : is_counted;
    case AggregateOp::kSum:
      return is_too_low ? value == 0 || change.before > value : is_counted && value > 0;
    case AggregateOp::kMin:
    case AggregateOp::kMax:
      break;
  }
  const bool is_on_that_side = is_too_low ? value <= measure.bound : value >= measure.bound;
  return is_counted && is_on_that_side && !compare(op, value, measure.bound);
}

// Returns the series that violate a false comparison, the last to change first. Where none can be singled out, as in
// arithmetic or a true comparison, it returns those of `members` that changed last.
SeriesChanges deciding_changes(const CompiledExpression& compiled, const Evaluation& evaluation,
                               const SeriesRefs& members) {
  const CompiledComparison& comparison = compiled.comparisons[evaluation.comparison];
  const auto* const measured = std::get_if<AggregateRef>(&compiled.numbers[comparison.measured]);
  if (evaluation.truth != Truth::kFalse || measured == nullptr) return latest_changes(members, evaluation.at);
  const CompiledAggregate& aggregate = compiled.aggregates[measured->index];
  SeriesChanges changes;
  for (const Series* series : aggregate.members) {
    const auto change = last_change(*series, evaluation.at);
    if (change && violates(*change, aggregate, comparison.op, *evaluation.measure))
      changes.emplace_back(series, *change);
  }
  std::ranges::stable_sort(changes, std::greater{}, [](const auto& entry) { return entry.second.at; });
  return changes.empty() ? latest_changes(members, evaluation.at) : changes;
}

}  // namespace

std::string describe(double value) {
  if (std::abs(value) < 1e15 && value == std::floor(value)) return fmt::format("{:.0f}", value);
  return fmt::format("{:.6g}", value);
}

std::string_view describe(CompareOp op) {
  static constexpr std::string_view kNames[] = {"<", "<=", "==", "!=", ">=", ">"};
  return kNames[static_cast<std::size_t>(op)];
}

std::string describe(const ExprNode& node) {
  if (const auto* number = std::get_if<NumberExpr>(&node.value)) return describe(number->value);
  if (const auto* variable = std::get_if<VariableExpr>(&node.value)) return variable->name;
  if (const auto* baseline = std::get_if<BaselineExpr>(&node.value)) {
    return baseline->of ? fmt::format("baseline({})", describe(*baseline->of)) : "baseline";
  }
  if (const auto* aggregate = std::get_if<AggregateExpr>(&node.value)) {
    return describe_aggregate(*aggregate);
  }
  if (const auto* arithmetic = std::get_if<ArithmeticExpr>(&node.value)) {
    return describe_arithmetic(*arithmetic);
  }
  return "a condition";  // not reached: a condition is never an operand of a comparison
}

std::string describe(const Series& series) {
  std::vector<std::string> labels;
  for (const auto& [label, value] : series.labels) {
    labels.push_back(fmt::format("{}={}", label, value));
  }
  if (labels.empty()) return series.signal;
  return fmt::format("{}{{{}}}", series.signal, fmt::join(labels, ","));
}

std::string Narrator::instant(MonoTime time) const {
  const Nanos offset = time - start_;
  return fmt::format("{}{}", offset < Nanos{} ? "" : "+", format_duration(offset));
}

std::string Narrator::statement(const Evaluation& evaluation) const {
  const CompiledComparison& comparison = compiled_.comparisons[evaluation.comparison];
  const std::string left = describe(*comparison.measured_source);
  const std::string right = describe(*comparison.bound_source);
  const std::string_view op = describe(comparison.op);
  if (!evaluation.measure) return fmt::format("{} {} {}", left, op, right);
  const Measure& measure = *evaluation.measure;
  const bool literal = std::holds_alternative<NumberExpr>(comparison.bound_source->value);
  const std::string bound = literal ? right : fmt::format("{}, which is {}", right, describe(measure.bound));
  // If only a range is known, show the end of it that decides the comparison: "at least 5" violates "< 3".
  std::string_view about = "= ";
  if (!measure.exact) {
    about = measure.measured >= measure.bound ? "is at least " : "is at most ";
  }
  return fmt::format("{} {}{} (expected {} {})", left, about, describe(measure.measured), op, bound);
}

std::vector<const Series*> Narrator::members(const Evaluation& evaluation) const {
  std::vector<const Series*> result;
  std::set<const Series*> seen;
  for (const std::size_t index : compiled_.comparisons[evaluation.comparison].aggregates) {
    for (const Series* const member : compiled_.aggregates[index].members) {
      if (seen.insert(member).second) result.push_back(member);
    }
  }
  return result;
}

std::string Narrator::deciding_series(const Evaluation& evaluation) const {
  const auto changes = deciding_changes(compiled_, evaluation, members(evaluation));
  return changes.empty() ? "" : describe(*changes.front().first);
}

std::string Narrator::cause(const Evaluation& evaluation) const {
  const auto changes = deciding_changes(compiled_, evaluation, members(evaluation));
  if (changes.empty()) return "no series changed";
  const bool at_once = changes.front().second.at == changes.back().second.at;
  std::vector<std::string> texts;
  texts.reserve(changes.size());
  for (const auto& [series, change] : changes) {
    texts.push_back(change.first ? fmt::format("{} began with {}", describe(*series), describe_value(change.after))
                                 : fmt::format("{} went from {} to {}", describe(*series),
                                               describe_value(change.before), describe_value(change.after)));
    if (!at_once) texts.back() += " at " + instant(change.at);
  }
  return at_once ? fmt::format("{} at {}", name_some(texts), instant(changes.front().second.at)) : name_some(texts);
}

std::string Narrator::why_unknown(const Evaluation& evaluation) const {
  const CompiledComparison& comparison = compiled_.comparisons[evaluation.comparison];
  for (const std::size_t index : comparison.aggregates) {
    const CompiledAggregate& aggregate = compiled_.aggregates[index];
    const bool begun = std::ranges::any_of(aggregate.members, [&](const Series* member) {
      const auto& segments = member->segments;
      return !segments.empty() && segments.front().from <= evaluation.at;
    });
    if (!begun) return fmt::format("no series matches {}", describe(*aggregate.source));
  }
  std::vector<std::string> texts;
  for (const Series* series : members(evaluation)) {
    if (series->segments.empty() || series->segments.front().from > evaluation.at || series->at(evaluation.at)) {
      continue;
    }
    const auto change = last_change(*series, evaluation.at);
    texts.push_back(change && change->before
                        ? fmt::format("{} was {} until {} and has had no data since", describe(*series),
                                      describe(*change->before), instant(change->at))
                        : fmt::format("{} never had data", describe(*series)));
  }
  if (!texts.empty()) return name_some(texts);
  const auto baseline_unknown = [&](std::size_t number) {
    const auto* constant = std::get_if<Interval>(&compiled_.numbers[number]);
    return constant != nullptr && !constant->is_point();
  };
  if (baseline_unknown(comparison.bound) || baseline_unknown(comparison.measured)) {
    return "the baseline is unknown";
  }
  return "its value is undefined because of a division by zero, a minimum of no values, or an "
         "unknown baseline";
}

}  // namespace zq
