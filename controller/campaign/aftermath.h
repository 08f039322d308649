// Reads what a run has left behind, from which its campaign decides whether to inject a further fault.
#pragma once

#include "results/store/store.h"
#include "results/verdict/invariants/invariants.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// Each text describes the first sign of its kind, and is empty if there is none.
struct Aftermath {
  std::string unhealed = {};   // a fault may still be in force
  std::string damage = {};     // see find_damage()
  std::string violation = {};  // of safety, such as a lost write
  std::string outage = {};     // a service still failed at the end; on a real cluster, the next run waits for it
};

[[nodiscard]] Aftermath aftermath_of(const RecordedRun& recorded);
// Loads the run. One that cannot be read counts as unhealed.
[[nodiscard]] Aftermath read_aftermath(const Store& store, RunId run);

// Returns whether a lack of CPU may be why the run is undecided.
[[nodiscard]] bool was_machine_busy(const RecordedRun& recorded);

// Returns the run's invariants without the violations that it was meant to cause: a test of a rate may overload a
// service until its very end. Only the next run shows whether that has done damage.
[[nodiscard]] Invariants unintended_invariants(const RecordedRun& recorded);

// Returns why the cluster may not be as it was before the run, such as a crashed server, or an empty text.
[[nodiscard]] std::string find_damage(const Findings& findings, const Invariants& invariants);

}  // namespace zq
