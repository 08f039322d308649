// An expression prepared for evaluation over recorded series: names are resolved, constants are computed, and negations
// are pushed down to the comparisons. Private to the judge.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "agent/base/error.h"
#include "experiments/format/expression/expression.h"
#include "experiments/format/expression/signal.h"
#include "results/verdict/expectations/interval.h"
#include "results/verdict/expectations/judge.h"

namespace zq {

// Series that another object owns.
using SeriesRefs = std::vector<const Series*>;
[[nodiscard]] SeriesRefs refs_to(std::span<const Series> series);

struct CompiledAggregate {
  const ExprNode* source = nullptr;
  AggregateOp op{};
  std::optional<std::pair<CompareOp, double>> filter;  // which values count; none = all
  SeriesRefs members;
  bool known = false;  // skip series with an unknown value
};

struct CompiledArithmetic {
  ArithmeticOp op{};
  std::vector<std::size_t> operands;  // indices of earlier numbers
};
struct AggregateRef {
  std::size_t index = 0;
};
using CompiledNumber = std::variant<Interval, AggregateRef, CompiledArithmetic>;

// A comparison, normalised so that the side with the signals is `measured` if only one side has any.
struct CompiledComparison {
  CompareOp op{};
  std::size_t measured = 0;  // index of a number
  std::size_t bound = 0;
  const ExprNode* measured_source = nullptr;
  const ExprNode* bound_source = nullptr;
  std::vector<std::size_t> aggregates;  // indices of the aggregates that it uses
};

struct CompiledJoint {
  bool all = true;                    // "and"; else "or"
  std::vector<std::size_t> operands;  // indices of earlier conditions
};
struct ComparisonRef {
  std::size_t index = 0;
};
using CompiledCondition = std::variant<ComparisonRef, CompiledJoint>;

// Holds pointers into its source expression and to its series, which must outlive it. Operands come before the nodes
// that use them, so the root is the last condition, or the last number if there is no condition.
struct CompiledExpression {
  std::vector<CompiledAggregate> aggregates;
  std::vector<CompiledNumber> numbers;
  std::vector<CompiledComparison> comparisons;
  std::vector<CompiledCondition> conditions;
};

// Compiles a condition, or its negation if `negated`. A `baseline` (value before the faults) without data is unknown.
// Returns kNotFound, with the source location, for a variable that is not in the context.
Result<CompiledExpression> compile(const Expression& expression, bool negated, const JudgeContext& context,
                                   const SeriesRefs& series);

// Returns the series that an aggregate selects. A missing label matches the empty string. An unquoted
// value that names an entry of the experiment's [select] table matches any of that entry's zones or nodes.
[[nodiscard]] SeriesRefs matching_series(const AggregateExpr& aggregate, const JudgeContext& context,
                                         const SeriesRefs& series);

// Evaluates a numeric expression at one instant.
Result<Interval> evaluate_number(const Expression& expression, const JudgeContext& context,
                                 std::span<const Series> series, MonoTime at);

// Returns a pointer into the context, or null if the phase did not run.
[[nodiscard]] const PhaseWindow* find_phase(const JudgeContext& context, std::string_view name);

}  // namespace zq
