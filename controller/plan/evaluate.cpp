#include "controller/plan/evaluate.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "agent/base/list.h"
#include "results/verdict/expectations/interval.h"

namespace zq {

namespace {

class Evaluator {
 public:
  Evaluator(const Expression& expression, const std::map<std::string, double>& variables)
      : expression_(expression), variables_(variables) {}

  Result<double> number(const ExprNode& node) const {
    if (const auto* literal = std::get_if<NumberExpr>(&node.value)) return literal->value;
    if (const auto* variable = std::get_if<VariableExpr>(&node.value)) {
      if (variables_.contains(variable->name)) return variables_.at(variable->name);
      return fail(ErrorCode::kInput, "{}", describe_unknown(expression_, node, variables_));
    }
    if (const auto* arithmetic = std::get_if<ArithmeticExpr>(&node.value)) {
      return calculate(*arithmetic, node);
    }
    return fail(ErrorCode::kInput,
                "{}: '{}' must be a number made of durations and bounds (like election_max); signals, baseline and "
                "comparisons are not known before the run",
                where(node), expression_.text());
  }

 private:
  [[nodiscard]] std::string where(const ExprNode& node) const {
    Position position = expression_.position();
    if (node.column > 0) position.column += node.column - 1;
    return position.to_string();
  }

  Result<double> calculate(const ArithmeticExpr& arithmetic, const ExprNode& node) const {
    ZQ_TRY(double result, number(*arithmetic.operands.front()));
    for (std::size_t i = 1; i < arithmetic.operands.size(); ++i) {
      ZQ_TRY(const double operand, number(*arithmetic.operands[i]));
      if (arithmetic.op == ArithmeticOp::kDivide && operand == 0) {
        return fail(ErrorCode::kInput, "{}: division by zero in '{}'", where(node), expression_.text());
      }
      // An overflow gives an unbounded interval, whose end evaluate_number() rejects.
      result = zq::calculate(arithmetic.op, std::array{Interval::point(result), Interval::point(operand)}).high;
    }
    return result;
  }

  const Expression& expression_;
  const std::map<std::string, double>& variables_;
};

// Returns the experiment's duration expressions: `lasts` of the phases and `within` of the expectations.
std::vector<const Expression*> times_of(const Experiment& experiment) {
  std::vector<const Expression*> times;
  for (const Phase& phase : experiment.phases) times.push_back(&phase.lasts);
  for (const Expectation& expectation : experiment.expectations) {
    if (expectation.within) times.push_back(&*expectation.within);
  }
  return times;
}

}  // namespace

Result<double> evaluate_number(const Expression& expression, const std::map<std::string, double>& variables) {
  if (expression.empty()) {
    return fail(ErrorCode::kInput, "{}: a number is missing", expression.position().to_string());
  }
  ZQ_TRY(const double value, Evaluator(expression, variables).number(expression.root()));
  if (!std::isfinite(value)) {
    return fail(ErrorCode::kInput, "{}: '{}' is too large", expression.position().to_string(), expression.text());
  }
  return value;
}

std::set<std::string> bounds_of(const Experiment& experiment) {
  std::set<std::string> names;
  for (const Expression* const time : times_of(experiment)) {
    for (const std::string& name : time->variables()) names.insert(name);
  }
  names.erase("replicas");  // `replicas` is a count, not a time bound
  return names;
}

bool uses_predicted_counts(const Experiment& experiment) {
  return std::ranges::any_of(experiment.conditions(), [](const Expression* condition) {
    const auto names = condition->variables();
    return contains(names, kPredictedWaiting) || contains(names, kPredictedReplacements);
  });
}

Status check_times(const Experiment& experiment, const std::map<std::string, double>& variables) {
  std::string unknown;
  for (const Expression* const time : times_of(experiment)) {
    if (time->empty()) continue;
    for_each_node(time->root(), [&](const ExprNode& node) {
      const auto* const variable = std::get_if<VariableExpr>(&node.value);
      if (variable == nullptr || variables.contains(variable->name)) return;
      unknown += (unknown.empty() ? "" : "; ") + describe_unknown(*time, node, variables);
    });
  }
  if (unknown.empty()) return {};
  return fail(ErrorCode::kInput, "{}", unknown);
}

}  // namespace zq
