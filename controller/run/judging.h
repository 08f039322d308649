// Feeds results/verdict from the store, and says how the expectations stand while a run goes on.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment.h"
#include "results/store/store.h"
#include "results/verdict/verdict.h"

namespace zq {

// Loads a run, and calls judge_run() with those `deviations` (known bugs) that the versions of its systems have.
Result<Judgement> judge_recorded(const Store& store, RunId run, const Experiment& experiment,
                                 std::span<const Deviation> deviations);

// Stores the judgement's records and its result. The caller stores the run's verdict.
Status put_judgement(Store& store, RunId run, const Judgement& judgement);

// The provisional state of an expectation during a run.
enum class Standing {
  kLater,  // the expectation's phase has not begun
  kOpen,   // the expectation may still be met
  kHolds,  // the expectation has held so far, and must until its phase ends
  kCameTrue,
  kKnownToFail,  // it fails because of a known deviation of this version
  kFailed,
};
[[nodiscard]] std::string_view to_string(Standing standing);

// Returns the provisional state of each expectation, in order. Only judge_recorded() gives final verdicts.
Result<std::vector<Standing>> judge_so_far(const Store& store, RunId run, const Experiment& experiment,
                                           std::span<const Deviation> deviations, MonoTime now);

// Returns the deviations (known bugs) that match the run's system versions and the experiment's file name. Fails with
// kInput if some match the name and the recorded cluster file cannot be parsed.
Result<std::vector<KnownDeviation>> deviations_of(const RunRecord& record, const Experiment& experiment,
                                                  std::span<const Deviation> deviations);

// A phase ends early only when each of its `eventually` conditions has held for this long, or for its `for`.
inline constexpr Nanos kEarlyEndHold = std::chrono::seconds(10);

struct RecoveryProgress {
  bool writes_are_read_back = false;
  Nanos faults_lasted{}, since_heal{};
  Nanos steady_for{};  // for how long [steady] has held without a break
};

// Returns whether a recovery may end now: all writes are read back, each `once` of it is confirmed, and each
// `eventually` has held for kEarlyEndHold. A condition that has to hold throughout it, and is not about writes, must
// have had no violation, and the faults' timers must have expired. `context` has the recovery so far as its last phase.
[[nodiscard]] bool all_is_decided(const Experiment& experiment, const JudgeContext& context,
                                  std::span<const Series> series, const RecoveryProgress& progress);

// Returns whether an expectation of the recovery is inconclusive only because that phase has not lasted long enough.
// `context` is as for all_is_decided().
[[nodiscard]] bool needs_longer_recovery(const Experiment& experiment, const JudgeContext& context,
                                         std::span<const Series> series);

// Returns whether the rest of the last fault phase cannot change a verdict. `context` has that phase, up to now, as its
// last one. The phase must have an expectation (otherwise its length is what is being tested), and:
// - each `once` is confirmed and each `eventually` has held for kEarlyEndHold; a failed one runs on to measure by how
//   much it is late;
// - no expectation must hold throughout the phase, since its verdict and the size of a violation need all of it;
// - no expectation of the recovery counts what clients do in the phase, such as lost writes. The others are evaluated
//   from the heal on, whenever that is.
[[nodiscard]] bool rest_is_decided(const Experiment& experiment, const JudgeContext& context,
                                   std::span<const Series> series);

}  // namespace zq
