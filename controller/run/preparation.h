// Builds the plan of a run from the live cluster, before any node is armed.
#pragma once

#include <map>
#include <string>

#include "controller/plan/plan.h"
#include "controller/run/context.h"
#include "controller/run/live_reading.h"
#include "controller/run/processes/process_schedule.h"

namespace zq {

// A plan, and the reading of the cluster that it was made from.
struct Preparation : LiveReading {
  Plan plan = {};
  ProcessSchedule steps = {};
  std::map<std::string, Nanos> lengths = {};           // see PlanInput
  std::map<std::string, std::string> unanswered = {};  // the arguments of plan_without_service()
  NodeSet stores = {};                                 // see PlanInput
};

// Builds and records the plan. Fails with kInput if the experiment does not fit the live cluster.
Result<Preparation> prepare(const RunContext& run, LiveReading live);

// Looks up the leaders for `phase` and later phases, and replans if one has changed. Returns whether it replanned.
// Fails with kUnavailable if there is no leader, or if the packet filters, as set up, cannot carry out the new plan.
Result<bool> look_up_leaders(const RunContext& run, Preparation& preparation, std::size_t phase);
// Call it when the phase's first fault that targets a leader starts. Fails with kUnavailable if the leader has changed
// so that the fault hits the wrong nodes.
Status confirm_leaders(const RunContext& run, const Preparation& preparation, std::size_t phase);

// Makes the phase end at `end`, relative to the fault's start, and moves the later phases forward.
Status plan_shorter_phase(const RunContext& run, Preparation& preparation, std::size_t phase, Nanos end);
// Lets the last fault phase last at least until `end`. Call it before the first fault. It fails like look_up_voters(),
// with `need` in its message.
Status plan_longer_faults(const RunContext& run, Preparation& preparation, Nanos end, std::string_view need);
// Makes the last fault phase end at `end`, relative to the fault's start. See end_faults_at().
Status plan_earlier_end(const RunContext& run, Preparation& preparation, Nanos end);

// Stops judging a service that fails before the faults, so that its workloads cannot pass. `why` is for their verdicts.
Status plan_without_service(const RunContext& run, Preparation& preparation, const std::string& service,
                            const std::string& why);

// Plans again if a system's voters have changed since the run started, because the selectors and the verdict rest on
// them. Call it before the first fault. Fails if the new plan is refused, or does not fit the armed nodes.
Status look_up_voters(const RunContext& run, Preparation& preparation);

// Plans again if assume_name_servers() finds any in the first sample, and fails like look_up_voters().
Status look_up_name_servers(const RunContext& run, Preparation& preparation, const RecordedConnections& connections);

// Plans again without the restarts of observed_stores() in the first sample. Fails like look_up_voters(), and ends
// the run as unfit if no restart remains.
Status look_up_stores(const RunContext& run, Preparation& preparation, const RecordedConnections& connections);

// Lists the pods again, as one that has started since may be evicted sooner.
// Call it before the first fault. It shortens the faults if necessary, and fails like look_up_voters().
Status look_up_pods(const RunContext& run, Preparation& preparation);

}  // namespace zq
