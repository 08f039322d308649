// Derives the names of enumerators from their identifiers, so that no list has to repeat an enum in the same order.
#pragma once

#include <array>
#include <optional>
#include <stdexcept>
#include <utility>

#include "agent/base/text.h"

namespace zq {

// Returns the identifier of an enumerator, such as "kMet", or an empty text for a value that has none. C++23 has no
// reflection, but g++ and clang end the signature with "Value = zq::Outcome::kMet]" or "Value = (zq::Outcome)9]".
template <auto Value>
constexpr auto enumerator_name() {
  std::string_view name = __PRETTY_FUNCTION__;
  name.remove_prefix(name.rfind(':') + 1);
  name.remove_suffix(1);
  return name.starts_with('k') ? name : std::string_view();
}

// Returns the identifiers of an enum class whose values count from 0.
template <class Enum, std::size_t Count = 0>
constexpr auto enumerator_names() {
  if constexpr (enumerator_name<static_cast<Enum>(Count)>().empty()) {
    return []<std::size_t... Index>(std::index_sequence<Index...>) {
      return std::array{enumerator_name<static_cast<Enum>(Index)>()...};
    }(std::make_index_sequence<Count>());
  } else {
    return enumerator_names<Enum, Count + 1>();
  }
}

// Returns "not-placed" for kNotPlaced. Such names are stored and printed, so enum_names_test.cpp pins them.
template <class Enum>
[[nodiscard]] std::string_view enum_name(Enum value) {
  static const std::vector<std::string> kNames = [] {
    std::vector<std::string> names;
    for (const std::string_view identifier : enumerator_names<Enum>()) {
      std::string name;
      for (const char letter : identifier.substr(1)) {
        if (!name.empty() && letter >= 'A' && letter <= 'Z') name += '-';
        name += letter;
      }
      names.push_back(lower_case(name));
    }
    return names;
  }();
  return kNames.at(static_cast<std::size_t>(value));
}

// Inverts enum_name().
template <class Enum>
[[nodiscard]] std::optional<Enum> parse_enum(std::string_view name) {
  constexpr std::size_t kCount = enumerator_names<Enum>().size();
  for (std::size_t i = 0; i < kCount; ++i) {
    if (enum_name(static_cast<Enum>(i)) == name) return static_cast<Enum>(i);
  }
  return std::nullopt;
}

// Reads the result of enum_name() for the store, which catches the exception for any other name. An enum that has
// other names, or a value for unknown ones, overloads this.
template <class Enum>
void read_stored(std::string_view name, Enum& value) {
  const std::optional<Enum> known = parse_enum<Enum>(name);
  if (!known) throw std::invalid_argument("unknown name in a record: " + std::string(name));
  value = *known;
}

}  // namespace zq
