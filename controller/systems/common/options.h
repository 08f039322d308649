// The `options` of a [[system]]. Each kind of system has one table of options, which is used to validate, read and
// document them.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "experiments/format/cluster/cluster.h"
#include "experiments/format/cluster/settings.h"

namespace zq {

struct Option {
  enum class Type {
    kText,
    kBoolean,       // "true" or "false"
    kMilliseconds,  // a whole number above zero
    kNumber,        // a whole number above zero
    kPort,
    kNamePairs,  // "x=a, y=b", or "none"
  };
  std::string_view key;
  Type type = Type::kText;
  std::string_view standard;  // default value; empty if there is none
  std::string_view meaning;   // help text
};

[[nodiscard]] std::string_view to_string(Option::Type type);  // "milliseconds"
// Returns a description of the valid values if `value` is invalid for the type, and an empty string otherwise.
[[nodiscard]] std::string_view expected_value(Option::Type type, std::string_view value);

// Concatenates two option tables.
template <std::size_t A, std::size_t B>
[[nodiscard]] constexpr std::array<Option, A + B> join(const std::array<Option, A>& first,
                                                       const std::array<Option, B>& second) {
  std::array<Option, A + B> both{};
  for (std::size_t i = 0; i < A; ++i) both[i] = first[i];
  for (std::size_t i = 0; i < B; ++i) both[A + i] = second[i];
  return both;
}

inline constexpr std::string_view kNoNames = "none";  // option value for "no name pairs"
using NamePairs = std::vector<std::pair<std::string, std::string>>;

// The option values of one system, with defaults applied. Reading a key that is not in the kind's table is a
// programming error and throws.
class Options {
 public:
  // Validates the system's options against the table of its kind. Fails with kInput for an unknown key or a value of
  // the wrong type.
  static Result<Options> of(const SystemSpec& system);

  // Whether this kind of system has an option with that key.
  [[nodiscard]] bool has(std::string_view key) const { return values_.contains(key); }
  [[nodiscard]] const std::string& text(std::string_view key) const;
  [[nodiscard]] bool flag(std::string_view key) const { return text(key) == "true"; }
  [[nodiscard]] double number(std::string_view key) const;
  // Returns the two sides of each "=" in the value. Empty for "none".
  [[nodiscard]] NamePairs name_pairs(std::string_view key) const;
  [[nodiscard]] double seconds(std::string_view key) const { return number(key) / 1000; }
  // Returns kUser if the cluster file sets the option, else kAssumed.
  [[nodiscard]] SettingOrigin origin(std::string_view key) const {
    return given_.contains(key) ? SettingOrigin::kUser : SettingOrigin::kAssumed;
  }

 private:
  std::map<std::string, std::string, std::less<>> values_;
  std::set<std::string, std::less<>> given_;
};

// Returns an option's value from the cluster file, or its default, without validating it.
[[nodiscard]] std::string option_text(const SystemSpec& system, const std::string& key);

// Returns the system of `kind` that `system` depends on: the one named by the option whose key is `kind`, or else the
// only one. Returns null if there is none. Fails with kInput if the option names an unknown system, or if it is unset
// and there are several.
Result<const SystemSpec*> find_partner(const Cluster& cluster, const SystemSpec& system, const Options& options,
                                       std::string_view kind);

}  // namespace zq
