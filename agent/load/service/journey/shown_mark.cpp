#include "agent/load/service/journey/shown_mark.h"

#include <algorithm>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/load/service/journey/placed_value.h"

namespace zq {
namespace {

// `missing` are the values that the enclosing objects lack.
bool has_marked_record(const nlohmann::json& node, const std::string& mark, std::vector<std::string> missing) {
  if (node.is_string()) return missing.empty() && shows_mark(node.get<std::string>(), mark);
  if (node.is_array())
    return std::ranges::any_of(node, [&](const auto& item) { return has_marked_record(item, mark, missing); });
  if (!node.is_object()) return false;
  for (const nlohmann::json& member : node) {
    if (member.is_primitive()) std::erase(missing, text_of_value(member));
  }
  for (const auto& member : node.items()) {
    std::vector<std::string> below = missing;
    std::erase(below, member.key());
    if (has_marked_record(member.value(), mark, std::move(below))) return true;
  }
  return false;
}

}  // namespace

bool shows_mark(const std::string& body, const std::string& mark) {
  return lower_case(body).find(lower_case(mark)) != std::string::npos;
}

bool shows_beside_mark(const std::string& body, const std::string& mark, const std::vector<std::string>& values) {
  return has_marked_record(parse_exact_json(body), mark, values);
}

}  // namespace zq
