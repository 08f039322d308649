// The rules for names in cluster and experiment files.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "agent/base/template.h"
#include "agent/toml/toml_reader.h"

namespace zq {

// Names are restricted because they appear in paths, labels and expressions.
enum class NameRule {
  kPlain,  // [a-z0-9-]{1,40}, starting and ending in a letter or digit
  kHost,   // [a-z0-9.-]{1,63}, starting and ending in a letter or digit
  kWord,   // [a-z0-9_-]{1,40}, starting with a letter
  kSignal  // [a-z0-9_]{1,40}, starting with a letter; '-' is a minus in expressions
};
// The placeholder for unknown values in generated files. It is never a valid name.
inline constexpr std::string_view kToFillIn = "?";

[[nodiscard]] bool is_name(std::string_view text, NameRule rule);
[[nodiscard]] std::string_view describe(NameRule rule);

// Converts any text to a valid kPlain or kHost name. Returns "" if that is not possible.
[[nodiscard]] std::string plain_name(std::string_view text, NameRule rule);

// Returns the name, shortened to 40 characters, and with a number at its end if it is taken: "web-2" or "web_2".
[[nodiscard]] std::string unused_name(const std::string& stem, NameRule rule, const std::vector<std::string>& taken);

// Reports a name that breaks the rule. `what` is the kind of object, such as "node" or "zone".
void check_name(const TomlString& name, NameRule rule, std::string_view what, TomlReport& report);

// Collects the names of one kind of object in a file and reports duplicates.
class UniqueNames {
 public:
  explicit UniqueNames(std::string what) : what_(std::move(what)) {}
  void add(const TomlString& name, TomlReport& report);

 private:
  std::string what_;
  std::map<std::string, Position> first_;
};

// Reads the required key as a name, checks it, and adds it to `unique`. Returns "" if the key is missing.
std::string read_name(TomlTable& table, std::string_view key, NameRule rule, std::string_view what,
                      UniqueNames& unique);

// Reports each placeholder (see agent/base/template.h) whose name is not in `known`. Returns whether all are known.
bool check_placeholders(const TomlString& text, const std::vector<std::string>& known, TomlReport& report);
// Returns the message that check_placeholders() reports.
[[nodiscard]] std::string describe_unknown(const Placeholder& placeholder, const std::vector<std::string>& known);

}  // namespace zq
