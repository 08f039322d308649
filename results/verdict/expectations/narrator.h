// Formats the evidence text of a verdict. Private to the judge.
#pragma once

#include <string>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/expression/expression.h"
#include "experiments/format/expression/signal.h"
#include "results/verdict/expectations/compiled_expression.h"
#include "results/verdict/expectations/sweep.h"

namespace zq {

// Formats a number, such as "2" or "0.25".
[[nodiscard]] std::string describe(double value);
[[nodiscard]] std::string_view describe(CompareOp op);
// Formats an expression in the syntax of experiment files.
[[nodiscard]] std::string describe(const ExprNode& node);
// Formats a series as "app.answers{app=web,zone=b}".
[[nodiscard]] std::string describe(const Series& series);

// Describes evaluations of one expression, with times relative to the start of a phase.
class Narrator {
 public:
  // Times are relative to `start`. The expression must outlive this object.
  Narrator(const CompiledExpression& compiled, MonoTime start) : compiled_(compiled), start_(start) {}

  // Returns a relative time, such as "+1.2s".
  [[nodiscard]] std::string instant(MonoTime time) const;
  // Returns the deciding comparison, such as "sum(app.answers) = 2 (expected >= 3)".
  [[nodiscard]] std::string statement(const Evaluation& evaluation) const;
  // Returns the change that caused the evaluation's result, such as "app.answers{...} went from 1 to 0 at +1.2s".
  // For a false result, these are the last changes of the series that violate the condition.
  [[nodiscard]] std::string cause(const Evaluation& evaluation) const;
  // Returns the first series that cause() names, or an empty text.
  [[nodiscard]] std::string deciding_series(const Evaluation& evaluation) const;
  // Returns why the evaluation is unknown, such as "no series matches sum(app.answers)".
  [[nodiscard]] std::string why_unknown(const Evaluation& evaluation) const;

 private:
  // Returns the series that the deciding comparison uses, each once, in the order of the expression.
  [[nodiscard]] std::vector<const Series*> members(const Evaluation& evaluation) const;

  const CompiledExpression& compiled_;
  MonoTime start_;
};

}  // namespace zq
