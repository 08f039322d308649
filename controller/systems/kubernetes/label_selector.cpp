#include "controller/systems/kubernetes/label_selector.h"

#include <re2/re2.h>

#include <algorithm>

#include "agent/base/list.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/scheduling.h"

namespace zq::kubernetes {

using nlohmann::json;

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
  static const RE2 kExists(R"(\s*(!?)\s*([\w./-]+)\s*(?:,|$))");
  static const RE2 kEquals(R"(\s*([\w./-]+)\s*(==?|!=)\s*([\w.-]*)\s*(?:,|$))");
  static const RE2 kAmong(R"(\s*([\w./-]+)\s+(in|notin)\s*\(([\w\s.,-]*)\)\s*(?:,|$))");
  static const RE2 kValue(R"(([\w.-]+))");
  json expressions = json::array();
  for (re2::StringPiece rest(text.data(), text.size()); !rest.empty();) {
    std::string key, op, list;
    if (RE2::Consume(&rest, kExists, &op, &key)) {
      expressions.push_back({{"key", key}, {"operator", op.empty() ? "Exists" : "DoesNotExist"}});
    } else if (RE2::Consume(&rest, kEquals, &key, &op, &list) || RE2::Consume(&rest, kAmong, &key, &op, &list)) {
      json values = json::array();
      re2::StringPiece listed(list);
      for (std::string value; RE2::FindAndConsume(&listed, kValue, &value);) values.push_back(value);
      if (values.empty()) values.push_back("");
      const bool is_negated = op == "!=" || op == "notin";
      expressions.push_back({{"key", key}, {"operator", is_negated ? "NotIn" : "In"}, {"values", values}});
    } else {
      return fail(ErrorCode::kInput, "cannot read the label selector '{}'; write it like app=web,tier in (a, b)", text);
    }
  }
  return json{{"matchExpressions", expressions}};
}

}  // namespace zq::kubernetes
