// The verdict of a whole run, and the names under which it is stored.
#pragma once

#include <optional>
#include <string_view>

namespace zq {

enum class RunVerdict { kRunning, kPassed, kFailed, kInconclusive, kInvalid, kAborted, kInterrupted };
[[nodiscard]] std::string_view to_string(RunVerdict verdict);
[[nodiscard]] std::optional<RunVerdict> parse_run_verdict(std::string_view text);

// Returns whether the verdict is a result about the cluster: passed, failed or inconclusive.
[[nodiscard]] bool says_something(RunVerdict verdict);

}  // namespace zq
