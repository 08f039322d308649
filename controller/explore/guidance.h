// Steers a search towards the trials in which the cluster did something new, or not always the same. It only chooses
// trials, and has no part in judging them.
#pragma once

#include <functional>

#include "controller/explore/lab.h"
#include "controller/explore/trial.h"
#include "results/store/recorded_run.h"

namespace zq::explore {

[[nodiscard]] Fingerprint fingerprint_of(const RecordedRun& recorded, const Invariants& found);

// Returns a repeat or a variation of a recorded trial, if `may_run` accepts both. Returns nothing while such trials
// have had their quarter of the time. The same records and seed give the same trial.
[[nodiscard]] std::optional<Trial> guided_trial(const Subject& subject, std::span<const TrialRecord> records,
                                                std::uint32_t seed, const std::function<bool(const Trial&)>& may_run);

}  // namespace zq::explore
