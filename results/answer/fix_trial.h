// What happened when `--fix` repeated the steps of an answer in a changed copy.
#pragma once

#include <algorithm>

#include "results/answer/step_result.h"
#include "results/records/fix.h"

namespace zq {

enum class FixOutcome {
  kProven,     // all steps have passed, and the file has all changes
  kWouldHelp,  // they have passed, but with help from the imitation, which the program must replace
  kNotEnough,
  kUndecided,
};

// results/answer/stored_answer.cpp lists its members.
struct FixTrial {
  std::vector<FixChange> changes = {};
  std::vector<StepResult> steps = {};  // none if the changed project did not serve
  RunVerdict verdict = RunVerdict::kInconclusive;
  std::string ended = {};               // the error that ended it early
  std::string file = {};                // the Compose override; only changes that have helped get one
  std::vector<std::string> unset = {};  // the variables for secrets that the user must add for that file

  [[nodiscard]] FixOutcome outcome() const {
    if (verdict == RunVerdict::kFailed) return FixOutcome::kNotEnough;
    if (verdict != RunVerdict::kPassed) return FixOutcome::kUndecided;
    return std::ranges::contains(changes, FixWay::kOldPrimaryCloses, &FixChange::way) ? FixOutcome::kWouldHelp
                                                                                      : FixOutcome::kProven;
  }
};

}  // namespace zq
