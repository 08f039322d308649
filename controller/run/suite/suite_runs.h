// Runs the user's test suite before the fault, once the time to recover is over, and after the heal.
#pragma once

#include "controller/run/preparation.h"
#include "controller/run/suite/suite_process.h"

namespace zq {

class Watch;

// Does nothing without ServiceOptions::suite, or in a run without a fault.
class SuiteRuns {
 public:
  // The run must outlive the object.
  explicit SuiteRuns(const RunContext& run) : run_(run) {}

  // Ends the run with kNotReady unless prove_suite() does. Prolongs the last fault if the suite needs that, and fails
  // if the limits forbid it.
  Status prove(Watch& watch, Preparation& preparation);

  // Starts and collects the run during the fault. `start` is T.
  Status follow_fault(MonoTime start);
  // Returns whether the fault should go on, as that run is still to come or has not ended.
  [[nodiscard]] bool needs_fault() const { return due_.has_value(); }
  // Call it at the heal. A suite that has not ended by then is undecided.
  void end_fault();

  // Runs it at once, and again if it has failed before the time to recover was over.
  Status run_after_heal(Watch& watch, const Plan& plan, MonoTime healed);

 private:
  Status begin(bool has_fault);
  void collect();

  const RunContext& run_;
  std::optional<SuiteProof> proof_;
  std::optional<Nanos> due_;  // since T
  std::optional<SuiteProcess> process_;
  std::vector<SuiteRun> runs_;
};

}  // namespace zq
