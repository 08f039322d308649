// The syntax tree of the expression language, for conditions over signals and for time bounds. `zonequake help`
// describes the language; results/verdict/expectations evaluates it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "agent/base/error.h"
#include "agent/toml/position.h"

namespace zq {

enum class MatchOp { kEqual, kNotEqual, kMatches, kNotMatches };
struct LabelMatcher {
  std::string label;
  MatchOp op = MatchOp::kEqual;
  std::string value;
  bool quoted = false;     // a quoted label value is literal, never a [select] name
  std::size_t offset = 0;  // position of the value in the expression's text
};

enum class CompareOp { kLess, kLessEqual, kEqual, kNotEqual, kGreaterEqual, kGreater };
[[nodiscard]] CompareOp opposite(CompareOp op);  // "<" becomes ">="
[[nodiscard]] CompareOp mirrored(CompareOp op);  // "<" becomes ">"

enum class ArithmeticOp { kAdd, kSubtract, kMultiply, kDivide, kMin, kMax };
enum class AggregateOp { kSum, kMin, kMax, kCount };
// What an aggregate takes of each series: its value, or PromQL's changes() or increase() over the time
// from the start of the expectation's phase to the instant of the evaluation.
enum class SeriesFunction { kValue, kChanges, kIncrease };

struct ExprNode;
using ExprPtr = std::shared_ptr<const ExprNode>;

struct NumberExpr {
  double value = 0;
  bool is_duration = false;  // written with a unit, like 10s; `value` is in seconds
};
struct VariableExpr {
  std::string name;
};  // `replicas`, or the name of a bound
struct BaselineExpr {
  ExprPtr of;
};  // a null `of` means the baseline of the comparison's other operand
struct ArithmeticExpr {
  ArithmeticOp op{};
  std::vector<ExprPtr> operands;
};
struct AggregateExpr {
  AggregateOp op{};
  std::string signal;
  std::vector<LabelMatcher> matchers;
  // count(signal OP number) counts the series that satisfy this filter. Without one, count() counts non-zero series.
  std::optional<std::pair<CompareOp, double>> filter;
  bool known = false;  // the keyword `known`: skips series without data
  SeriesFunction function = SeriesFunction::kValue;

  // Returns the signal inside its function, if it has one: "changes(coordinator.term)".
  [[nodiscard]] std::string series_name() const;
};
struct CompareExpr {
  CompareOp op{};
  ExprPtr left, right;
};
struct AndExpr {
  std::vector<ExprPtr> operands;
};
struct OrExpr {
  std::vector<ExprPtr> operands;
};
struct NotExpr {
  ExprPtr operand;
};

struct ExprNode {
  std::variant<NumberExpr, VariableExpr, BaselineExpr, ArithmeticExpr, AggregateExpr, CompareExpr, AndExpr, OrExpr,
               NotExpr>
      value;
  std::uint32_t column = 0;  // 1-based offset inside the expression's text
};

// Returns "changes" or "increase"; the name of kValue is empty.
[[nodiscard]] std::string_view to_string(SeriesFunction function);

// Visits the node and then all its descendants.
void for_each_node(const ExprNode& node, const std::function<void(const ExprNode&)>& visit);
// Returns the first `baseline` without parentheses, or null.
[[nodiscard]] const ExprNode* find_bare_baseline(const ExprNode& node);

class Expression {
 public:
  Expression() = default;
  // Parses a condition (true or false). An unknown signal or label is an error that suggests the nearest known name.
  // `position` is that of the text's first character.
  static Result<Expression> parse_condition(std::string_view text, const Position& position);
  // Parses a numeric expression, such as a duration in seconds or a number of replicas.
  static Result<Expression> parse_number(std::string_view text, const Position& position);

  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] const Position& position() const { return position_; }
  [[nodiscard]] bool empty() const { return root_ == nullptr; }
  [[nodiscard]] const ExprNode& root() const { return *root_; }
  [[nodiscard]] std::vector<std::string> variables() const;
  [[nodiscard]] std::vector<std::string> signals() const;
  [[nodiscard]] bool uses_baseline() const;

 private:
  static Result<Expression> parse(std::string_view text, const Position& position, bool condition);
  std::string text_;
  Position position_;
  ExprPtr root_;
};

// Returns the error message for the variable at `node`, which is not in `known`. The message has the variable's file
// position and suggests the nearest known name.
[[nodiscard]] std::string describe_unknown(const Expression& expression, const ExprNode& node,
                                           const std::map<std::string, double>& known);

}  // namespace zq
