#include "controller/systems/kubernetes/label_selector.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/scheduling.h"

namespace zq::kubernetes {
namespace {

using nlohmann::json;

// Returns the entry of matchExpressions for one requirement of a selector, or null if it is malformed.
json selector_expression(std::string_view rest) {
  const auto skip = [&rest](std::string_view start) {
    if (!rest.starts_with(start)) return false;
    rest = trim(rest.substr(start.size()));
    return true;
  };
  const auto take_word = [&] {
    const auto is_inside = [](char letter) { return is_name_character(letter) || letter == '/'; };
    std::string word(rest.begin(), std::ranges::find_if_not(rest, is_inside));
    skip(word);
    return word;
  };
  const bool is_absent = skip("!");
  const std::string key = take_word();
  if (key.empty()) return nullptr;
  if (rest.empty()) return {{"key", key}, {"operator", is_absent ? "DoesNotExist" : "Exists"}};
  const bool is_negated = skip("!=") || skip("notin");
  if (is_absent || !(is_negated || skip("==") || skip("=") || skip("in"))) return nullptr;
  const bool is_list = skip("(");
  json values = json::array({take_word()});
  while (skip(",")) values.push_back(take_word());
  if (rest != (is_list ? ")" : "")) return nullptr;
  return {{"key", key}, {"operator", is_negated ? "NotIn" : "In"}, {"values", values}};
}

}  // namespace

bool meets_all(const LabelMap& labels, const json& expressions) {
  return std::ranges::all_of(expressions, [&](const json& expression) {
    const std::string op = text_at(expression, {"operator"});
    const auto label = labels.find(text_at(expression, {"key"}));
    if (label == labels.end()) return op == "NotIn" || op == "DoesNotExist";
    if (op == "In" || op == "NotIn")
      return contains(json_list(expression, {"values"}), json(label->second)) == (op == "In");
    const double excess =
        quantity_value(label->second) - quantity_value(text_at(fields::first_at(expression, {"values"}), {}));
    return op == "Exists" || (op == "Gt" && excess > 0) || (op == "Lt" && excess < 0);
  });
}

bool selects(const json* selector, const LabelMap& labels) {
  return selector != nullptr && selector->is_object() &&
         std::ranges::includes(labels, json_texts(*selector, {"matchLabels"})) &&
         meets_all(labels, json_list(*selector, {"matchExpressions"}));
}

Result<json> parse_label_selector(std::string_view text) {
  json expressions = json::array();
  for (std::string_view rest = text; !rest.empty();) {
    const std::size_t end = rest.find(',', rest.find('(') < rest.find(',') ? rest.find(')') : 0);
    json expression = selector_expression(trim(rest.substr(0, end)));
    if (expression.is_null())
      return fail(ErrorCode::kInput, "cannot read the label selector '{}'; write it like app=web,tier in (a, b)", text);
    expressions.push_back(std::move(expression));
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  }
  return json{{"matchExpressions", expressions}};
}

}  // namespace zq::kubernetes
