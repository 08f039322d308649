#include "controller/systems/kubernetes/label_selector.h"

#include <algorithm>
#include <regex>

#include "agent/base/list.h"
#include "agent/base/text.h"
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
  static const std::regex kExists(R"(\s*(!?)\s*([\w./-]+)\s*(?:,|$))");
  static const std::regex kEquals(R"(\s*([\w./-]+)\s*(==?|!=)\s*([\w.-]*)\s*(?:,|$))");
  static const std::regex kAmong(R"(\s*([\w./-]+)\s+(in|notin)\s*\(([\w\s.,-]*)\)\s*(?:,|$))");
  json expressions = json::array();
  std::smatch term;
  for (std::string rest(text); !rest.empty(); rest = term.suffix().str()) {
    const auto begins_with = [&](const std::regex& form) {
      return std::regex_search(rest, term, form, std::regex_constants::match_continuous);
    };
    if (begins_with(kExists)) {
      expressions.push_back({{"key", term.str(2)}, {"operator", term.str(1).empty() ? "Exists" : "DoesNotExist"}});
    } else if (begins_with(kEquals) || begins_with(kAmong)) {
      const std::string op = term.str(2), list = term.str(3);
      json values = json::array();
      for (const std::string_view value : split(list, ',')) values.push_back(std::string(trim(value)));
      const bool is_negated = op == "!=" || op == "notin";
      expressions.push_back({{"key", term.str(1)}, {"operator", is_negated ? "NotIn" : "In"}, {"values", values}});
    } else {
      return fail(ErrorCode::kInput, "cannot read the label selector '{}'; write it like app=web,tier in (a, b)", text);
    }
  }
  return json{{"matchExpressions", expressions}};
}

}  // namespace zq::kubernetes
