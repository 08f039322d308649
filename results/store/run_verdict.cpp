#include "results/store/run_verdict.h"

#include <array>
#include <utility>

namespace zq {
namespace {

constexpr std::array<std::pair<RunVerdict, std::string_view>, 7> kVerdicts{{
    {RunVerdict::kRunning, "running"},
    {RunVerdict::kPassed, "passed"},
    {RunVerdict::kFailed, "failed"},
    {RunVerdict::kInconclusive, "inconclusive"},
    {RunVerdict::kInvalid, "invalid"},
    {RunVerdict::kAborted, "aborted"},
    {RunVerdict::kInterrupted, "interrupted"},
}};

}  // namespace

std::string_view to_string(RunVerdict verdict) {
  for (const auto& [known, text] : kVerdicts) {
    if (known == verdict) return text;
  }
  return "unknown";
}

std::optional<RunVerdict> parse_run_verdict(std::string_view text) {
  for (const auto& [verdict, known] : kVerdicts) {
    if (known == text) return verdict;
  }
  return std::nullopt;
}

bool says_something(RunVerdict verdict) {
  return verdict == RunVerdict::kPassed || verdict == RunVerdict::kFailed || verdict == RunVerdict::kInconclusive;
}

}  // namespace zq
