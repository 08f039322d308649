// Injects the faults of a run: loads them in advance, starts them at one instant (T) and verifies them while they last.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "controller/run/baseline.h"
#include "controller/run/processes/process_steps.h"

namespace zq {

struct FaultInForce {
  Baseline before;
  MonoTime at;                        // T, the start of the first fault
  MonoTime earliest = at;             // T before any postponement, which may reach a node too late
  std::vector<ClockEstimate> clocks;  // each node's clock offset, estimated for `at`
  std::unique_ptr<ProcessSteps> steps;
  std::map<NodeId, zonequake::EvidenceReply> counters = {};  // latest packet counters
};

// Chooses and records the start time of the first fault. From here on, a node may have a fault.
FaultInForce schedule_fault(const RunContext& run, const Preparation& preparation, Baseline before);

// Loads the fault schedules and waits until the last fault phase ends, or returns why it ended early. Postpones T if an
// agent loads its schedule too slowly. Changes the plan if a phase ends early, or if a leader that it targets
// has changed.
Status sustain_fault(const RunContext& run, Watch& watch, Preparation& preparation, FaultInForce& fault);

}  // namespace zq
