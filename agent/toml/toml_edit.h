// Changes a parsed TOML document.
#pragma once

#include <algorithm>

#include "agent/toml/toml_document.h"

namespace zq {

// Returns the value of the key, or null if it is missing or `table` is no table.
template <class Value>
Value* member_of(Value& table, std::string_view key) {
  auto* const entries = std::get_if<TomlEntries>(&table.data);
  if (entries == nullptr) return nullptr;
  const auto found = std::ranges::find(*entries, key, &TomlEntry::key);
  return found == entries->end() ? nullptr : &found->value;
}

// Like member_of(), but also returns null if the value is not a T.
template <class T, class Value>
auto* member_as(Value& table, std::string_view key) {
  Value* const value = member_of(table, key);
  return value == nullptr ? nullptr : std::get_if<T>(&value->data);
}

void erase_member(TomlValue& table, std::string_view key);

// Merges tables key by key, appends to arrays, and replaces all other values.
void overlay(TomlValue& base, const TomlValue& own);

}  // namespace zq
