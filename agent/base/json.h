// Reading JSON that others wrote.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

namespace zq {

// Arrays and objects in one another, at most. The library copies, compares and prints values by recursion, so that
// tens of thousands of brackets would end this process; no system answers with more than some tens.
inline constexpr int kDeepestJson = 200;

// Discarded (is_discarded()) when the text is not JSON, or is nested deeper. Strings and keys are plain text (to_plain_text),
// since names out of them are printed. Never throws.
[[nodiscard]] nlohmann::json parse_json(std::string_view text);

// The same, but strings stay as they are: for journals, whose names of devices and control groups must be found again.
[[nodiscard]] nlohmann::json parse_exact_json(std::string_view text);

}  // namespace zq
