#include "results/store/run_verdict.h"

#include <algorithm>
#include <array>

namespace zq {
namespace {

// In the order of RunVerdict.
constexpr std::array<std::string_view, 7> kVerdicts{"running", "passed",  "failed",     "inconclusive",
                                                    "invalid", "aborted", "interrupted"};

}  // namespace

std::string_view to_string(RunVerdict verdict) { return kVerdicts.at(static_cast<std::size_t>(verdict)); }

std::optional<RunVerdict> parse_run_verdict(std::string_view text) {
  const auto found = std::ranges::find(kVerdicts, text);
  if (found == kVerdicts.end()) return std::nullopt;
  return static_cast<RunVerdict>(found - kVerdicts.begin());
}

bool passed_with_loss(RunVerdict verdict, std::string_view reason) {
  return verdict == RunVerdict::kPassed && !reason.empty();
}

std::string_view verdict_word(RunVerdict verdict, std::string_view reason) {
  return passed_with_loss(verdict, reason) ? "passed with loss" : to_string(verdict);
}

bool says_something(RunVerdict verdict) {
  return verdict == RunVerdict::kPassed || verdict == RunVerdict::kFailed || verdict == RunVerdict::kInconclusive;
}

}  // namespace zq
