// Helpers for searching and filling lists.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace zq {

template <class List, class Value>
[[nodiscard]] bool contains(const List& list, const Value& value) {
  return std::find(std::begin(list), std::end(list), value) != std::end(list);
}

template <class Value>
void add_once(std::vector<Value>& list, const Value& value) {
  if (!contains(list, value)) list.push_back(value);
}

// Returns the `name` member of each element, in order.
template <class Things>
[[nodiscard]] std::vector<std::string> names_of(const Things& things) {
  std::vector<std::string> names;
  for (const auto& thing : things) names.emplace_back(thing.name);
  return names;
}

// Returns the keys of the map, in order.
template <class Value, class Compare>
[[nodiscard]] std::vector<std::string> names_of(const std::map<std::string, Value, Compare>& map) {
  std::vector<std::string> names;
  for (const auto& [name, value] : map) names.push_back(name);
  return names;
}

}  // namespace zq
