// Decides what the repeats of a failed run show, and which suspects the next one spares. It has no side effects.
// docs/why.md explains the rules.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "results/store/store.h"
#include "results/verdict/services/objective.h"

namespace zq {

using SuspectSet = std::set<std::size_t>;  // indexes into Diagnosis::suspects

// What one repeat shows about the service, in the stage in which it had failed.
struct RepeatResult {
  RunId run = 0;
  SuspectSet spared = {};
  bool failed = false;
  SuspectSet suspected = {};  // those that its own diagnosis names again
  RequestCount requests = {};
  std::string doubt = {};  // why it shows nothing; empty if it counts
};

enum class SparingOutcome {
  kOpen,
  kConfirmed,
  kNotEnough,    // the service also failed with the candidates spared
  kNotRecurred,  // with nothing spared it did not fail, or failed with other suspects
  kNotTestable,  // there is no candidate
};

struct SparingState {
  SparingOutcome outcome = SparingOutcome::kOpen;
  SuspectSet next = {};  // for kOpen: what the next run spares, which may be nothing
  // The repeats that decide: one with suspects spared, and a later one with nothing spared.
  std::optional<RepeatResult> spared = {}, control = {};
};

// Returns all subsets, from the empty to the whole one. Those of equal size are ordered by rank.
[[nodiscard]] std::vector<SuspectSet> suspect_subsets(const SuspectSet& suspects);

// Looks for a smallest set of `candidates` whose sparing removes the failure. `repeats` may be in any order.
[[nodiscard]] SparingState assess_sparing(const SuspectSet& candidates, std::span<const RepeatResult> repeats);

}  // namespace zq
