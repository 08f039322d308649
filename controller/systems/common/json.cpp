#include "controller/systems/common/json.h"

namespace zq {

using nlohmann::json;

const json* json_at(const json& root, JsonPath path) {
  const json* at = &root;
  for (const std::string_view key : path) {
    if (!at->is_object()) return nullptr;
    const auto found = at->find(key);
    if (found == at->end()) return nullptr;
    at = &*found;
  }
  return at;
}

std::optional<std::string> json_string(const json& root, JsonPath path) {
  const json* const value = json_at(root, path);
  if (value == nullptr || !value->is_string()) return std::nullopt;
  return value->get<std::string>();
}

std::string text_at(const json& root, JsonPath path) { return json_string(root, path).value_or(""); }

std::optional<double> json_number(const json& root, JsonPath path) {
  const json* const value = json_at(root, path);
  if (value == nullptr || !value->is_number()) return std::nullopt;
  return value->get<double>();
}

std::optional<bool> json_bool(const json& root, JsonPath path) {
  const json* const value = json_at(root, path);
  if (value == nullptr || !value->is_boolean()) return std::nullopt;
  return value->get<bool>();
}

const json* json_array(const json& root, JsonPath path) {
  const json* const value = json_at(root, path);
  return value != nullptr && value->is_array() ? value : nullptr;
}

const json& json_list(const json& root, JsonPath path) {
  static const json kNone = json::array();
  const json* const value = json_array(root, path);
  return value == nullptr ? kNone : *value;
}

std::map<std::string, std::string> json_texts(const json& root, JsonPath path) {
  std::map<std::string, std::string> texts;
  const json* const object = json_at(root, path);
  if (object == nullptr || !object->is_object()) return texts;
  for (const auto& [key, value] : object->items()) {
    if (value.is_string()) texts[key] = value.get<std::string>();
  }
  return texts;
}

}  // namespace zq
