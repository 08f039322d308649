#include "agent/load/service/json_error.h"

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "agent/base/json.h"

namespace zq {
namespace {

// APIs fill the place of what they could not get with null, false or nothing.
bool has_value_at(const nlohmann::json& object, const std::string& key) {
  if (!object.contains(key)) return false;
  for (std::vector open{&object.at(key)}; !open.empty();) {
    const nlohmann::json& value = *open.back();
    open.pop_back();
    if (value.is_structured()) {
      for (const nlohmann::json& member : value) open.push_back(&member);
    } else if (!value.is_null() && value != false && value != "") {
      return true;
    }
  }
  return false;
}

}  // namespace

bool has_error_instead_of_data(std::string_view body, std::string_view usual) {
  if (!body.contains("\"error")) return false;  // spares most responses the parser
  const nlohmann::json now = parse_json(body);
  if (!has_value_at(now, "error") && !has_value_at(now, "errors")) return false;
  const nlohmann::json before = parse_json(usual);
  if (!before.is_object()) return before.is_array();
  for (const auto& [key, value] : before.items()) {
    if (has_value_at(before, key) && has_value_at(now, key)) return false;
  }
  return true;
}

}  // namespace zq
