// Decides for each planned fault of a recorded run whether it is proven to have been in force.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "results/records/findings.h"
#include "results/records/recorded_plan.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

enum class ProofStatus {
  kProven,
  kIncomplete,   // The fault was injected and is not in doubt, but some checks are missing.
  kUnproven,     // A finding, packet counter or process step puts the fault in doubt.
  kPending,      // The run is still going on.
  kNotInjected,  // The run, or its recording, ended before the fault's start.
};
[[nodiscard]] std::string_view to_string(ProofStatus status);

// A fault of the stored plan, and its proof.
struct FaultProof : RecordedFault {
  // When the fault was in force, on the controller's clock. A run that ends early shortens this time range.
  std::int64_t from_mono_ns = 0, until_mono_ns = 0;
  ProofStatus status = ProofStatus::kNotInjected;
  Findings findings = {};  // These count against it.

  [[nodiscard]] bool began() const { return status != ProofStatus::kNotInjected; }
  // Returns "kill in phase 'crash'".
  [[nodiscard]] std::string name() const;
};

// Returns a proof for each planned fault, in the plan's order. It has no side effects.
[[nodiscard]] std::vector<FaultProof> prove_faults(const RecordedRun& recorded);

}  // namespace zq
