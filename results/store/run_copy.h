// Whole runs, from one store to another.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "results/store/store.h"

namespace zq {

// A run as it is known in every store that has it.
struct RunIdentity {
  RunId id = 0;               // in this store
  std::string origin;         // which process began it against which cluster, and when
  std::int64_t revision = 0;  // grows with its record, and whenever it is judged again

  bool operator==(const RunIdentity&) const = default;
};
// In the order in which they began, those that go on included.
Result<std::vector<RunIdentity>> identify_runs(const Store& store);

// Copies a run with all that belongs to it; the number that it has there. `as`: that number, in place of the run
// that may have it. kRefused: it goes on; kNotFound.
Result<RunId> copy_run(const Store& from, RunId run, Store& to,
                       std::optional<RunId> as = std::nullopt);

// kDisputed: each store has judged it again by itself, with different verdicts; it is not copied.
enum class MergeOutcome { kAdded, kUpdated, kKnown, kGoesOn, kDisputed };
struct MergedRun {
  RunId from = 0;
  RunId into = 0;  // 0: it was left out, as it goes on
  MergeOutcome outcome = MergeOutcome::kAdded;
};
// Copies what `into` lacks or has only as it was before. Each run is in there once, however often this is repeated.
Result<std::vector<MergedRun>> merge_runs(const Store& from, Store& into);

}  // namespace zq
