#include "experiments/format/expression/unit.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "agent/base/list.h"
#include "experiments/format/expression/bound.h"
#include "experiments/format/expression/signal.h"

namespace zq {
namespace {

constexpr double kMillisecondsPerSecond = 1000;

struct ExprWithUnit {
  ExprPtr node;
  Unit unit = Unit::kNone;
};

template <class Value>
ExprPtr node_at(const ExprPtr& place, Value value) {
  return std::make_shared<const ExprNode>(ExprNode{std::move(value), place->column});
}

ExprPtr scaled(const ExprPtr& number, ArithmeticOp op) {
  return node_at(number, ArithmeticExpr{op, {number, node_at(number, NumberExpr{kMillisecondsPerSecond})}});
}

// Converts seconds to milliseconds if any of the operands is in milliseconds.
void align(std::vector<ExprWithUnit>& numbers) {
  if (!std::ranges::count(numbers, Unit::kMilliseconds, &ExprWithUnit::unit)) return;
  for (auto& [node, unit] : numbers) {
    if (unit != Unit::kSeconds) continue;
    const auto* literal = std::get_if<NumberExpr>(&node->value);
    unit = Unit::kMilliseconds;
    node =
        literal != nullptr ? node_at(node, NumberExpr{in_unit(*literal, unit)}) : scaled(node, ArithmeticOp::kMultiply);
  }
}

// Converts units below `node`. `baseline` is the unit of a bare `baseline`, which is that of the comparison's other
// side.
ExprWithUnit measure(const ExprPtr& node, Unit baseline);

ExprWithUnit measure_arithmetic(const ExprPtr& node, const ArithmeticExpr& arithmetic, Unit baseline) {
  std::vector<ExprWithUnit> operands;
  for (const ExprPtr& operand : arithmetic.operands) operands.push_back(measure(operand, baseline));
  if (arithmetic.op != ArithmeticOp::kMultiply) align(operands);
  Unit unit = Unit::kNone;
  ArithmeticExpr aligned{arithmetic.op, {}};
  for (const ExprWithUnit& operand : operands) {
    unit = std::max(unit, operand.unit);
    aligned.operands.push_back(operand.node);
  }
  const bool by_a_time = arithmetic.op == ArithmeticOp::kDivide && operands.back().unit != Unit::kNone;
  return {node_at(node, std::move(aligned)), by_a_time ? Unit::kNone : unit};
}

ExprPtr measure_comparison(const ExprPtr& node, const CompareExpr& comparison) {
  std::vector<ExprWithUnit> sides(2);
  const bool baseline_first = find_bare_baseline(*comparison.left) != nullptr;
  ExprWithUnit& plain = sides[baseline_first ? 1 : 0];
  plain = measure(baseline_first ? comparison.right : comparison.left, Unit::kNone);
  sides[baseline_first ? 0 : 1] = measure(baseline_first ? comparison.left : comparison.right, plain.unit);
  align(sides);
  return node_at(node, CompareExpr{comparison.op, sides[0].node, sides[1].node});
}

ExprWithUnit measure(const ExprPtr& node, Unit baseline) {
  const auto all = [](std::vector<ExprPtr> conditions) {
    for (ExprPtr& condition : conditions) condition = measure(condition, Unit::kNone).node;
    return conditions;
  };
  if (const auto* number = std::get_if<NumberExpr>(&node->value)) {
    return {node, number->is_duration ? Unit::kSeconds : Unit::kNone};
  }
  if (const auto* variable = std::get_if<VariableExpr>(&node->value)) {
    return {node, contains(kCountVariables, variable->name) ? Unit::kNone : Unit::kSeconds};
  }
  if (const auto* aggregate = std::get_if<AggregateExpr>(&node->value)) {
    const bool counts = aggregate->op == AggregateOp::kCount || aggregate->function == SeriesFunction::kChanges;
    return {node, counts ? Unit::kNone : unit_of_signal(aggregate->signal)};
  }
  if (const auto* earlier = std::get_if<BaselineExpr>(&node->value)) {
    if (!earlier->of) return {node, baseline};
    ExprWithUnit of = measure(earlier->of, baseline);
    return {node_at(node, BaselineExpr{std::move(of.node)}), of.unit};
  }
  if (const auto* arithmetic = std::get_if<ArithmeticExpr>(&node->value)) {
    return measure_arithmetic(node, *arithmetic, baseline);
  }
  if (const auto* comparison = std::get_if<CompareExpr>(&node->value)) {
    return {measure_comparison(node, *comparison)};
  }
  if (const auto* conjunction = std::get_if<AndExpr>(&node->value)) {
    return {node_at(node, AndExpr{all(conjunction->operands)})};
  }
  if (const auto* disjunction = std::get_if<OrExpr>(&node->value)) {
    return {node_at(node, OrExpr{all(disjunction->operands)})};
  }
  const auto& negation = std::get<NotExpr>(node->value);
  return {node_at(node, NotExpr{measure(negation.operand, Unit::kNone).node})};
}

bool is_conversion(const ExprPtr& factor) {
  const auto* number = std::get_if<NumberExpr>(&factor->value);
  return number != nullptr && !number->is_duration &&
         (number->value == kMillisecondsPerSecond || number->value == 1 / kMillisecondsPerSecond);
}

bool is_time(const ExprPtr& node) { return measure(node, Unit::kNone).unit != Unit::kNone; }

// Returns the factor in the first place where a time is multiplied or divided by 1000, or null.
const ExprNode* find_scaled_time(const ExprPtr& root) {
  const ExprNode* found = nullptr;
  for_each_node(*root, [&](const ExprNode& node) {
    const auto* arithmetic = std::get_if<ArithmeticExpr>(&node.value);
    if (found != nullptr || arithmetic == nullptr) return;
    if (arithmetic->op != ArithmeticOp::kMultiply && arithmetic->op != ArithmeticOp::kDivide) return;
    const auto factor = std::ranges::find_if(arithmetic->operands, is_conversion);
    if (factor == arithmetic->operands.end()) return;
    if (std::ranges::any_of(arithmetic->operands, is_time)) found = factor->get();
  });
  return found;
}

// Returns the operands of `node` that are converted to a common unit.
std::vector<ExprPtr> aligned_at(const ExprNode& node) {
  if (const auto* comparison = std::get_if<CompareExpr>(&node.value)) {
    return {comparison->left, comparison->right};
  }
  const auto* arithmetic = std::get_if<ArithmeticExpr>(&node.value);
  if (arithmetic == nullptr || arithmetic->op == ArithmeticOp::kMultiply) return {};
  return arithmetic->operands;
}

// Returns the result of `value OP number` if it is the same for every value up to `most`.
std::optional<bool> always_compares(double most, CompareOp op, double number) {
  const bool beyond = number > most;
  switch (op) {
    case CompareOp::kLess:
    case CompareOp::kNotEqual:
      return beyond ? std::optional(true) : std::nullopt;
    case CompareOp::kLessEqual:
      return number >= most ? std::optional(true) : std::nullopt;
    case CompareOp::kGreater:
      return number >= most ? std::optional(false) : std::nullopt;
    case CompareOp::kGreaterEqual:
    case CompareOp::kEqual:
      return beyond ? std::optional(false) : std::nullopt;
  }
  return std::nullopt;
}

std::string why_empty(const AggregateExpr& aggregate, CompareOp op, double number) {
  const SignalInfo* const signal = find_signal(aggregate.signal);
  if (signal == nullptr || aggregate.function != SeriesFunction::kValue) return {};
  const auto same = always_compares(signal->most, op, number);
  if (!same) return {};
  return fmt::format("{} is never more than {}, so this comparison is {} true", aggregate.signal, signal->most,
                     *same ? "always" : "never");
}

// Returns why comparing the aggregate `observed` with `other` is meaningless, or an empty string.
std::string why_empty(const ExprPtr& observed, CompareOp op, const ExprPtr& other) {
  const auto* aggregate = std::get_if<AggregateExpr>(&observed->value);
  if (aggregate == nullptr) return {};
  const auto* number = std::get_if<NumberExpr>(&other->value);
  if (number == nullptr) return {};
  // The value of a user-defined [[signal]] may be in seconds, so it may be compared with a duration.
  const bool may_be_time =
      is_time(observed) || (signals::is_own_value(aggregate->signal) && aggregate->op != AggregateOp::kCount);
  if (number->is_duration && !may_be_time) {
    return fmt::format("{} of {} is not a time, but is compared with a duration",
                       aggregate->op == AggregateOp::kCount ? "a count" : "a value", aggregate->signal);
  }
  const bool one_value = aggregate->op == AggregateOp::kMin || aggregate->op == AggregateOp::kMax;
  return one_value ? why_empty(*aggregate, op, number->value) : std::string();
}

}  // namespace

std::optional<EmptyComparison> find_empty_comparison(const ExprNode& root) {
  std::optional<EmptyComparison> found;
  for_each_node(root, [&](const ExprNode& node) {
    std::string why;
    if (const auto* aggregate = std::get_if<AggregateExpr>(&node.value)) {
      if (aggregate->filter) why = why_empty(*aggregate, aggregate->filter->first, aggregate->filter->second);
    } else if (const auto* comparison = std::get_if<CompareExpr>(&node.value)) {
      why = why_empty(comparison->left, comparison->op, comparison->right);
      if (why.empty()) {
        why = why_empty(comparison->right, mirrored(comparison->op), comparison->left);
      }
    }
    if (!found && !why.empty()) found = EmptyComparison{&node, std::move(why)};
  });
  return found;
}

const ExprNode* find_conversion(const ExprPtr& root) {
  if (find_scaled_time(root) == nullptr) return nullptr;  // the common case
  const ExprNode* found = nullptr;
  for_each_node(*root, [&](const ExprNode& node) {
    if (found != nullptr) return;
    const std::vector<ExprPtr> sides = aligned_at(node);
    if (std::ranges::count_if(sides, is_time) < 2) return;
    for (const ExprPtr& side : sides) {
      if (found == nullptr) found = find_scaled_time(side);
    }
  });
  return found;
}

Unit unit_of_signal(std::string_view signal) {
  if (signal == signals::kCpuWait) return Unit::kSeconds;
  return signals::is_in_milliseconds(signal) ? Unit::kMilliseconds : Unit::kNone;
}

ExprPtr in_matching_units(const ExprPtr& root) {
  const ExprWithUnit whole = measure(root, Unit::kNone);
  const bool convert = whole.unit == Unit::kMilliseconds;
  return convert ? scaled(whole.node, ArithmeticOp::kDivide) : whole.node;
}

double in_unit(const NumberExpr& number, Unit unit) {
  const bool convert = number.is_duration && unit == Unit::kMilliseconds;
  return convert ? number.value * kMillisecondsPerSecond : number.value;
}

}  // namespace zq
