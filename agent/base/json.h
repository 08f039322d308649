// Parses and prints untrusted JSON.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

// The maximum nesting depth. The JSON library copies, compares and prints recursively, so tens of thousands of brackets
// would overflow the stack. Real responses are nested a few tens of levels at most.
inline constexpr int kDeepestJson = 200;

// Parses JSON without throwing. Returns a discarded value (is_discarded()) if the text is invalid or nested too deeply.
// Strings and keys are sanitised with to_plain_text(), because they may be printed.
[[nodiscard]] nlohmann::json parse_json(std::string_view text);

// Like parse_json(), but leaves strings unchanged. Journals need this to keep exact device and cgroup names.
[[nodiscard]] nlohmann::json parse_exact_json(std::string_view text);

// Like parse_exact_json(), for large files: each object at `depth` is offered to `take` when it is complete, and is
// left out of the result if that returns true. Errors quote nothing of the text, which may have passwords.
Result<nlohmann::json> parse_json_in_parts(std::string_view text, int depth,
                                           const std::function<Result<bool>(nlohmann::json&)>& take);

// Prints the value in one line. Invalid UTF-8, for which dump() would throw, becomes U+FFFD.
[[nodiscard]] std::string json_line(const nlohmann::json& value);
// Like json_line(), but in indented lines. The last one has no newline.
[[nodiscard]] std::string json_indented(const nlohmann::json& value);

template <class T>
[[nodiscard]] nlohmann::json or_null(const std::optional<T>& value) {
  return value ? nlohmann::json(*value) : nlohmann::json(nullptr);
}

}  // namespace zq
