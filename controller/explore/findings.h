// Groups the violations of an exploration's trials by cause, and says how well each is established.
#pragma once

#include "controller/explore/lab.h"

namespace zq::explore {

// Fresh runs of a trial, in turn with runs of its control.
struct Confirmation {
  Rate faulty, control;

  // Returns the one-sided p-value of Fisher's exact test.
  [[nodiscard]] double p() const;
  // The limit is 0.01 rather than 0.05, because it is tested after each pair. Five of five against none meet it.
  [[nodiscard]] bool has_succeeded() const { return p() < 0.01; }
  [[nodiscard]] bool has_failed() const;
};
[[nodiscard]] Confirmation confirmation_of(std::span<const TrialRecord> records, const std::string& trial,
                                           const std::string& symptom);

enum class Certainty {
  kProven,         // one witness proves a violation of safety
  kConfirmed,      // it occurs significantly more often with the fault than without
  kWithoutFault,   // it was seen only in control trials
  kUnconfirmed,    // there was no time to confirm it, or it is too rare
  kNotReproduced,  // fresh runs did not show it again
};
[[nodiscard]] std::string_view to_string(Certainty certainty);

// The values of StepKind::family in a trial.
using FaultFamilies = std::set<std::string_view>;

// A symptom, and the families of faults that it needs. A trial that has further faults shows the same finding.
struct Discovery {
  std::string signature;  // the symptom's name; from the second finding of that name on with a number
  std::string symptom;
  FaultFamilies faults;          // empty if it was seen only without a fault
  InvariantViolation violation;  // its first occurrence
  RunId run = 0;
  std::size_t number = 0;                 // of that trial, from 1
  Nanos after{};                          // the time of all trials up to it
  std::vector<std::string> seen_in = {};  // the names of the trials with a fault that showed it
  Certainty certainty = Certainty::kUnconfirmed;
  std::optional<Confirmation> confirmation = {};
  // The smallest trial that is known to show it, or empty, and its rate. That is measured in runs that had no part in
  // choosing the trial, unless none of them showed the finding.
  std::string reproducer = {};
  Rate rate = {};
  std::vector<std::string> new_in_logs = {};  // sentences, from its first occurrence
  std::pair<std::size_t, Nanos> harm = {};    // `count` and `lasted` of its worst occurrence

  [[nodiscard]] bool is_known() const { return !violation.documented.empty(); }
};
// Returns the findings, the most harmful first. Known weaknesses and what was not reproduced come last.
[[nodiscard]] std::vector<Discovery> findings_of(std::span<const TrialRecord> records);

}  // namespace zq::explore
