// Accessors for parsed JSON. They never throw, whatever the structure of the document.
#pragma once

#include <initializer_list>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "agent/base/json.h"

namespace zq {

using JsonPath = std::initializer_list<std::string_view>;

// Returns the value at a path of object keys, or null if there is none.
[[nodiscard]] const nlohmann::json* json_at(const nlohmann::json& root, JsonPath path);
[[nodiscard]] std::optional<std::string> json_string(const nlohmann::json& root, JsonPath path);
[[nodiscard]] std::optional<double> json_number(const nlohmann::json& root, JsonPath path);
[[nodiscard]] std::optional<bool> json_bool(const nlohmann::json& root, JsonPath path);
// Returns the array at the path, or null if there is none.
[[nodiscard]] const nlohmann::json* json_array(const nlohmann::json& root, JsonPath path);
// Returns the array at the path, or an empty array if there is none.
[[nodiscard]] const nlohmann::json& json_list(const nlohmann::json& root, JsonPath path);
// Returns the string members of the object at the path, by key.
[[nodiscard]] std::map<std::string, std::string> json_texts(const nlohmann::json& root, JsonPath path);
// Returns the string at the path, or an empty one.
[[nodiscard]] std::string text_at(const nlohmann::json& root, JsonPath path);

// Applies `read` to each element of the array at the path. Returns nullopt if there is no array, or if `read` returns
// nullopt for any element.
template <class Read>
[[nodiscard]] auto read_all(const nlohmann::json& root, JsonPath path, Read read) {
  using Element = typename std::invoke_result_t<Read, const nlohmann::json&>::value_type;
  std::optional<std::vector<Element>> all;
  const nlohmann::json* const list = json_array(root, path);
  if (list == nullptr) return all;
  all.emplace();
  for (const nlohmann::json& entry : *list) {
    std::optional<Element> element = read(entry);
    if (!element) return std::optional<std::vector<Element>>();
    all->push_back(std::move(*element));
  }
  return all;
}

}  // namespace zq
