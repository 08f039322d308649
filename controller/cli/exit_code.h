// Exit codes of the `zonequake` command.
#pragma once

#include <algorithm>
#include <array>
#include <span>

#include "agent/base/error.h"
#include "controller/run/runner.h"
#include "results/answer/survive_answer.h"
#include "results/store/game_days.h"
#include "results/store/store.h"

namespace zq {

inline constexpr int kExitPassed = 0;
inline constexpr int kExitFailed = 1;
inline constexpr int kExitUndecided = 2;  // run invalid or inconclusive, or cluster unreachable
inline constexpr int kExitAborted = 3;
inline constexpr int kExitBadInput = 64;
inline constexpr int kExitInternal = 70;

[[nodiscard]] inline int exit_code_of(RunVerdict verdict) {
  switch (verdict) {
    case RunVerdict::kPassed:
      return kExitPassed;
    case RunVerdict::kFailed:
      return kExitFailed;
    case RunVerdict::kAborted:
    case RunVerdict::kInterrupted:
      return kExitAborted;
    default:
      return kExitUndecided;
  }
}

// An experiment that the cluster's timeouts make impossible counts as bad input.
[[nodiscard]] inline int exit_code_of(const RunOutcome& outcome) {
  return outcome.unfit ? kExitBadInput : exit_code_of(outcome.verdict);
}

[[nodiscard]] inline int exit_code_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::kInput:
    case ErrorCode::kNotFound:
    case ErrorCode::kExists:
    case ErrorCode::kRefused:
      return kExitBadInput;
    case ErrorCode::kCancelled:
      return kExitAborted;
    case ErrorCode::kUnavailable:
    case ErrorCode::kTimeout:
      return kExitUndecided;
    default:
      return kExitInternal;
  }
}

// Exit codes from worst to best. A command with several runs exits with the worst.
inline constexpr std::array kWorstFirst{kExitInternal, kExitBadInput,  kExitAborted,
                                        kExitFailed,   kExitUndecided, kExitPassed};
[[nodiscard]] inline int worse_exit_code(int a, int b) {
  return *std::min(
      {std::find(kWorstFirst.begin(), kWorstFirst.end(), a), std::find(kWorstFirst.begin(), kWorstFirst.end(), b)});
}

// Returns the worst of the runs' exit codes and of `least`, which is that of the error that ended them, if any.
[[nodiscard]] inline int exit_code_of(std::span<const RunOutcome> runs, int least) {
  for (const RunOutcome& run : runs) least = worse_exit_code(least, exit_code_of(run));
  return least;
}

// Accepted failures do not count.
[[nodiscard]] inline int exit_code_of(const SurviveAnswer& answer) {
  std::vector<RunOutcome> runs;
  for (const StepResult& step : answer.steps) {
    if (step.was_run() && step.accepted.empty())
      runs.push_back({.id = step.id, .verdict = step.verdict, .reason = {}, .unfit = step.is_unfit});
  }
  if (answer.ended_by) return exit_code_of(runs, exit_code_of(Error{*answer.ended_by, answer.ended}));
  return exit_code_of(runs, answer.doubts().empty() ? kExitPassed : kExitUndecided);
}

// Only the failures that are new since a baseline count. A command that was stopped or refused keeps its code.
[[nodiscard]] inline int exit_code_of_regressions(const SurviveAnswer& answer, RunVerdict of_release_check) {
  const int code = exit_code_of(answer);
  return worse_exit_code(code == kExitFailed ? kExitPassed : code, exit_code_of(of_release_check));
}

// The answers stand for their runs. A game day that ended early counts as aborted, or undecided if blocked.
[[nodiscard]] inline int exit_code_of(const GameDayRecord& day, std::span<const SurviveAnswer> answers) {
  int code = day.end == GameDayEnd::kBlocked ? kExitUndecided : kExitAborted;
  if (day.end == GameDayEnd::kCompleted) code = kExitPassed;
  for (const SurviveAnswer& answer : answers) code = worse_exit_code(code, exit_code_of(answer));
  for (const GameDayExperimentRecord& experiment : day.experiments) {
    const auto has_it = [&](const SurviveAnswer& answer) {
      return experiment.run && answer.step_of(*experiment.run) != nullptr;
    };
    if (experiment.verdict && std::ranges::none_of(answers, has_it))
      code = worse_exit_code(code, exit_code_of(*experiment.verdict));
  }
  return code;
}

}  // namespace zq
