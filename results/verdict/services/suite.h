// Judges the runs of the user's test suite.
#pragma once

#include <span>
#include <vector>

#include "results/records/check.h"
#include "results/records/suite.h"

namespace zq {

// Returns a check for the last run during the fault and for the last after the heal, if there is such a run.
[[nodiscard]] std::vector<Check> check_suite(std::span<const SuiteRun> runs);

[[nodiscard]] inline bool is_about_suite(const Check& check) {
  return check.question == Question::kSuiteDuringFault || check.question == Question::kSuiteAfterHeal;
}

// Returns "2 tests broke: a and b", or else the exit code.
[[nodiscard]] std::string describe_suite_failure(const SuiteRun& run);

}  // namespace zq
