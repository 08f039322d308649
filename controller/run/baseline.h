// The phase before the fault: arms all nodes, waits for the steady state and checks that all network paths work.
#pragma once

#include "controller/run/causes/connections.h"
#include "controller/run/causes/log_collection.h"
#include "controller/run/preparation.h"
#include "controller/run/watch.h"

namespace zq {

struct Baseline {
  MonoTime from;
  PathSnapshot reference;       // path probe counters before the fault
  Nanos lead = {};              // how early fault schedules are sent; RunOptions::lead or more
  std::uint32_t flow_seed = 0;  // random seed that selects the connections a fault drops
  FollowedLogs logs = {};
  SampledConnections sampled = {};
  PlatformWatches platforms = {};
  std::optional<ProjectContainers> containers = {};  // as they were before the fault
};

// Arms the nodes, measures the paths and looks up the leaders again. If it fails, no fault has been injected.
Result<Baseline> measure_baseline(const RunContext& run, Watch& watch, Preparation& preparation);

// Returns false if the system's manual admits, for its version and mode, that a failover loses writes. It has then
// acknowledged them before a majority had them. The variable `quorum_writes` is 1 if this is true of all systems.
[[nodiscard]] bool has_quorum_writes(const SystemSpec& system, const LiveReading& live);

}  // namespace zq
