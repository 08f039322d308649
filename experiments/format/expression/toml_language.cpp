#include "experiments/format/expression/toml_language.h"

#include <utility>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "experiments/format/expression/unit.h"

namespace zq {

bool check_choice(const TomlString& word, const std::vector<std::string>& choices, std::string_view what,
                  TomlReport& report) {
  if (contains(choices, word.value)) return true;
  report.add(word.position, "unknown {} '{}'{}", what, word.value,
             nearest_hint(word.value, choices, "expected one of"));
  return false;
}

std::optional<Selector> read_selector(const TomlString& text, const std::set<std::string>& selections,
                                      TomlReport& report) {
  auto selector = Selector::parse(text.value, text.position);
  const Status names = selector ? selector->check_names(selections) : Status{};
  if (selector && names) return std::move(*selector);
  report.add_inside(text, selector ? names.error() : selector.error());
  return std::nullopt;
}

Selector read_selector(TomlTable& table, std::string_view key, const std::set<std::string>& selections) {
  const auto text = table.required_string(key, "a selector, like \"zone:b\" or a name from [select]");
  if (!text) return {};
  return read_selector(*text, selections, table.report()).value_or(Selector{});
}

std::optional<Expression> read_condition(const TomlString& text, TomlReport& report) {
  auto expression = read_phase_condition(text, report);
  if (!expression) return std::nullopt;
  for_each_node(expression->root(), [&](const ExprNode& node) {
    const auto* aggregate = std::get_if<AggregateExpr>(&node.value);
    if (aggregate == nullptr || aggregate->function == SeriesFunction::kValue) return;
    report.add_in(text, node.column - 1, "{}() counts from the start of a phase, so only an [[expect]] can use it",
                  to_string(aggregate->function));
  });
  return expression;
}

std::optional<Expression> read_phase_condition(const TomlString& text, TomlReport& report) {
  auto expression = Expression::parse_condition(text.value, text.position);
  if (!expression) {
    report.add_inside(text, expression.error());
    return std::nullopt;
  }
  if (const auto empty = find_empty_comparison(expression->root())) {
    report.add_in(text, empty->at->column - 1, "{}", empty->why);
  }
  return std::move(*expression);
}

std::optional<Expression> read_seconds(const TomlString& text, std::string_view key, TomlReport& report) {
  auto expression = Expression::parse_number(text.value, text.position);
  if (!expression) {
    report.add_inside(text, expression.error());
    return std::nullopt;
  }
  if (!expression->signals().empty() || expression->uses_baseline()) {
    report.add(text.position,
               "'{}' must be known before the run: use numbers, durations and bounds like election_max, not "
               "signals or baseline",
               key);
    return std::nullopt;
  }
  return std::move(*expression);
}

Nanos take_for(TomlString& text, TomlReport& report) {
  static constexpr std::string_view kFor = " for ";
  const std::size_t at = text.value.rfind(kFor);
  if (at == std::string::npos) return Nanos{};
  const std::string rest = text.value.substr(at + kFor.size());
  // A " for " inside a quoted label value does not start a suffix like " for 10s".
  if (rest.find_first_of("\"'{}()") != std::string::npos) return Nanos{};
  const auto duration = parse_duration(rest);
  if (!duration) {
    Position position = text.position;
    position.column += static_cast<std::uint32_t>(at + kFor.size());
    report.add_inside(text, Error(duration.error()).with_context(position.to_string()));
  }
  text.value.resize(at);
  return duration.value_or(Nanos{});
}

}  // namespace zq
