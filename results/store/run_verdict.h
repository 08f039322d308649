// The verdict of a whole run, and the names under which it is stored.
#pragma once

#include <map>
#include <optional>
#include <string_view>

namespace zq {

enum class RunVerdict { kRunning, kPassed, kFailed, kInconclusive, kInvalid, kAborted, kInterrupted };
[[nodiscard]] std::string_view to_string(RunVerdict verdict);
[[nodiscard]] std::optional<RunVerdict> parse_run_verdict(std::string_view text);

// A run passes in spite of lost writes if its system documents that loss. Only such a pass has a reason.
[[nodiscard]] bool passed_with_loss(RunVerdict verdict, std::string_view reason);
// Returns the verdict as headlines and summaries show it: its name, or "passed with loss".
[[nodiscard]] std::string_view verdict_word(RunVerdict verdict, std::string_view reason);
// The number of runs for each verdict and its verdict_word().
using VerdictCounts = std::map<std::pair<RunVerdict, std::string_view>, std::size_t>;

// Returns whether the verdict is a result about the cluster: passed, failed or inconclusive.
[[nodiscard]] bool says_something(RunVerdict verdict);

}  // namespace zq
