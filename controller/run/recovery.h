// The phase after the fault: heals every node, undoes every step and monitors the cluster until the verdicts are
// decided.
#pragma once

#include "controller/run/fault.h"

namespace zq {

class Failovers;

struct HealResult {
  MonoTime at;       // when the last node was healed
  MonoTime drained;  // when the last delayed packet was delivered
  bool everywhere;   // every node confirmed the heal
};

// Returns the nodes whose latest writes and reads of a store have not all succeeded for `time` since the heal. It
// leaves out clients that have ended.
[[nodiscard]] std::set<std::string> unserved_writers(std::span<const Series> series, MonoTime healed, Nanos time);

// Heals every node, however the run went. `fault` is null if the run ended before the fault was scheduled. `completed`
// means that the fault phases lasted as planned.
HealResult heal(const RunContext& run, Watch& watch, const Plan& plan, const FaultInForce* fault, bool completed);

// Runs the phase `recovery` until its time is over, or until Phase::until_steady ends it. It prolongs the phase by up
// to 30 s while a verdict lacks data.
Status watch_recovery(const RunContext& run, Watch& watch, const Preparation& preparation, FaultInForce& fault,
                      const HealResult& healed, Failovers& failovers);

// Replaces watch_recovery() when the run ended early: verifies that traffic flows, without waiting for the cluster.
void prove_healed(const RunContext& run, Watch& watch, const Plan& plan, const HealResult& healed);

// Replaces both when the run ended before its fault: gives the write clients a few seconds to delete their keys.
void remove_keys(const RunContext& run, Watch& watch);

// Waits for the controller's undo steps, and invalidates the run for each that has failed. heal() calls it, but after a
// completed fault it leaves the witnesses of nodes' hooks to a call after the recovery.
void await_undos(const RunContext& run, Watch& watch, const FaultInForce& fault, ProcessSteps::Await await);

}  // namespace zq
