// Copies whole runs from one store to another.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "results/store/store.h"

namespace zq {

// Identifies a run across stores.
struct RunIdentity {
  RunId id = 0;               // in this store
  std::string origin;         // the controller process, start time and cluster
  std::int64_t revision = 0;  // increases with each event, and when the run ends

  bool operator==(const RunIdentity&) const = default;
};
// Returns the identities of all runs, including running ones, oldest first.
Result<std::vector<RunIdentity>> identify_runs(const Store& store);

// Copies a run with all its records and returns its id in `to`. With `as`, the copy gets that id and replaces any run
// that has it. Returns kRefused if the run is still running, and kNotFound if it does not exist.
Result<RunId> copy_run(const Store& from, RunId run, Store& to, std::optional<RunId> as = std::nullopt);

// kDisputed means that the run was re-evaluated in both results stores, with different verdicts, so it is not copied.
enum class MergeOutcome { kAdded, kUpdated, kKnown, kGoesOn, kDisputed };
struct MergedRun {
  RunId from = 0;
  RunId into = 0;  // 0 if the run was skipped because it is still running
  MergeOutcome outcome = MergeOutcome::kAdded;
};
// Copies the runs that are missing or outdated in `into`. Repeating it creates no duplicates.
Result<std::vector<MergedRun>> merge_runs(const Store& from, Store& into);

}  // namespace zq
