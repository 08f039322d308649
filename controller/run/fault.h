// The faults of a run: loaded ahead, in force from T on, proven while they last.
#pragma once

#include <memory>
#include <vector>

#include "controller/run/baseline.h"
#include "controller/run/process_steps.h"

namespace zq {

struct FaultInForce {
  Baseline before;
  MonoTime at;                        // T
  std::vector<ClockEstimate> clocks;  // by node, as they were known when T was set
  std::unique_ptr<ProcessSteps> steps;
};

// Sets T. From here on a node may be impaired.
FaultInForce set_fault(RunContext& run, const Preparation& preparation, Baseline before);

// Loads the programmes and returns when the last phase with faults is over, or with why it ended
// before. Sets T anew, later, if an agent is too slow to load its programme in time.
// The plan changes when a phase is about the leader of a system and another leads by then.
Status sustain_fault(RunContext& run, Watch& watch, Preparation& preparation, FaultInForce& fault);

}  // namespace zq
