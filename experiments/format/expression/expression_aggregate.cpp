#include "experiments/format/expression/expression_aggregate.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/list.h"
#include "agent/base/pattern.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "experiments/format/expression/signal.h"
#include "experiments/format/expression/unit.h"

namespace zq {
namespace {

Status check_regex(const ExpressionScanner& scan, const LabelMatcher& matcher, std::size_t value_at) {
  if (!matcher.quoted) {
    return scan.fail_at(value_at, "a regular expression must be quoted: \"{}\"", matcher.value);
  }
  const auto pattern = Pattern::compile(matcher.value);
  if (!pattern) return scan.fail_at(value_at, "{}", pattern.error().message);
  return {};
}

Result<LabelMatcher> read_matcher(ExpressionScanner& scan, const SignalInfo& signal) {
  static constexpr std::array<std::pair<std::string_view, MatchOp>, 4> kOperators{
      {{"=~", MatchOp::kMatches}, {"!~", MatchOp::kNotMatches}, {"!=", MatchOp::kNotEqual}, {"=", MatchOp::kEqual}}};
  const std::size_t at = scan.mark();
  LabelMatcher result;
  result.label = scan.take_word();
  if (result.label.empty()) return scan.fail_at(at, "expected a label, found {}", scan.found());
  if (!contains(signal.labels, result.label)) {
    const std::vector<std::string> labels(signal.labels.begin(), signal.labels.end());
    return scan.fail_at(at, "signal '{}' has no label '{}'{}", signal.name, result.label,
                        nearest_hint(result.label, labels, "it has"));
  }
  const std::size_t op_at = scan.mark();
  const auto* const op = std::ranges::find_if(kOperators, [&](const auto& known) { return scan.accept(known.first); });
  if (op == kOperators.end()) {
    return scan.fail_at(op_at, "expected = != =~ or !~ after label '{}', found {}", result.label, scan.found());
  }
  if (scan.looks_at("=")) return scan.fail_at(op_at, "a label is compared with a single '='");
  result.op = op->second;
  const std::size_t value_at = scan.mark();
  result.quoted = scan.peek() == '"' || scan.peek() == '\'';
  result.offset = value_at + (result.quoted ? 1 : 0);
  if (result.quoted) {
    ZQ_TRY(result.value, scan.take_quoted());
  } else {
    result.value = scan.take_bare_value();
    if (result.value.empty()) {
      return scan.fail_at(value_at, "expected a value for label '{}', found {}", result.label, scan.found());
    }
  }
  if (result.op == MatchOp::kEqual || result.op == MatchOp::kNotEqual) return result;
  ZQ_RETURN_IF_ERROR(check_regex(scan, result, value_at));
  return result;
}

Result<std::vector<LabelMatcher>> read_matchers(ExpressionScanner& scan, const SignalInfo& signal) {
  std::vector<LabelMatcher> result;
  if (scan.accept("}")) return result;
  do {
    ZQ_TRY(LabelMatcher matcher, read_matcher(scan, signal));
    result.push_back(std::move(matcher));
  } while (scan.accept(","));
  ZQ_RETURN_IF_ERROR(scan.expect("}", "or ',' after a label"));
  return result;
}

}  // namespace

std::optional<CompareOp> accept_comparator(ExpressionScanner& scan) {
  static constexpr std::array<std::pair<std::string_view, CompareOp>, 6> kOperators{{
      {"<=", CompareOp::kLessEqual},
      {">=", CompareOp::kGreaterEqual},
      {"==", CompareOp::kEqual},
      {"!=", CompareOp::kNotEqual},
      {"<", CompareOp::kLess},
      {">", CompareOp::kGreater},
  }};
  for (const auto& [symbol, op] : kOperators) {
    if (scan.accept(symbol)) return op;
  }
  return std::nullopt;
}

std::optional<SeriesFunction> find_series_function(std::string_view name) {
  for (const SeriesFunction function : {SeriesFunction::kChanges, SeriesFunction::kIncrease}) {
    if (name == to_string(function)) return function;
  }
  return std::nullopt;
}

Result<AggregateExpr> read_aggregate(ExpressionScanner& scan, AggregateOp op) {
  std::size_t at = scan.mark();
  std::string_view name = scan.take_word();
  const bool known_only = name == "known";
  if (known_only) {
    at = scan.mark();
    name = scan.take_word();
  }
  const auto function = find_series_function(name);
  if (function) {
    ZQ_RETURN_IF_ERROR(scan.expect("(", fmt::format("after '{}'", name)));
    at = scan.mark();
    name = scan.take_word();
  }
  if (name.empty()) return scan.fail_at(at, "expected a signal, found {}", scan.found());
  const SignalInfo* const found = find_signal(name);
  if (found == nullptr) {
    std::vector<std::string> known = names_of(known_signals());
    if (const auto own = own_signal(name)) {
      for (std::string& known_name : known) replace_all(known_name, kOwnSignal, *own);
    }
    return scan.fail_at(at, "there is no signal '{}'{}", name, nearest_hint(name, known, "there are"));
  }
  const SignalInfo signal{name, found->labels, found->meaning};
  AggregateExpr node{op, std::string(name), {}, std::nullopt, known_only};
  if (scan.accept("{")) {
    ZQ_TRY(node.matchers, read_matchers(scan, signal));
  }
  if (function) {
    node.function = *function;
    if (scan.looks_at("[")) {
      return scan.fail_at(scan.mark(), "{}() counts from the start of the phase; remove the range",
                          to_string(*function));
    }
    ZQ_RETURN_IF_ERROR(scan.expect(")", fmt::format("to close '{}('", to_string(*function))));
  }
  if (const auto comparator = accept_comparator(scan)) {
    const std::size_t number = scan.mark();
    if (!is_digit(scan.peek()) && scan.peek() != '.') {
      return scan.fail_at(number, "a comparison inside an aggregate such as count() takes a plain number, found {}",
                          scan.found());
    }
    ZQ_TRY(const NumberExpr value, scan.take_number());
    node.filter = {*comparator, in_unit(value, unit_of_signal(name))};
  }
  if (scan.looks_at("=")) return scan.fail_at(scan.mark(), "to compare, write '=='");
  ZQ_RETURN_IF_ERROR(scan.expect(")", fmt::format("after '{}'", name)));
  return node;
}

}  // namespace zq
