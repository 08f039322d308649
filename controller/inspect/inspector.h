// Inspects a cluster through its agents for `zonequake check`, without changing it. This code cannot inject faults. For
// the path probes it attaches a packet filter that passes all packets, and it always detaches it again.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/api/protocol.h"
#include "controller/plan/plan.h"
#include "controller/run/hosting.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/facts.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct InspectOptions {
  Nanos paths = std::chrono::seconds(4);        // duration of path probes; 0 disables them
  Nanos connections = std::chrono::seconds(3);  // between two samples of the connections; 0 disables them
  bool ports = true;                            // test the TCP ports of systems and instances
  bool throughput = false;                      // 3 s of TCP at full speed between each pair of zones
  std::stop_token stop;
};

// Returns a plan with one node group per zone and no path targets, which is just enough to attach the packet filters.
[[nodiscard]] Plan plan_without_faults(const Cluster& cluster);

// Collects the facts that the agents and systems report. Unreachable nodes and systems are listed in the result. Fails
// with kInput if an adapter rejects its settings, kRefused if a run holds a node, or kCancelled on `stop`.
Result<Facts> gather_facts(const Cluster& cluster, const Hosting& hosting, const InspectOptions& options);

// Like gather_facts(), but collects only the input of the table of workloads by zones. On Kubernetes it reads the API
// and contacts no agent.
Result<Facts> gather_workload_facts(const Cluster& cluster, const Hosting& hosting, const std::stop_token& stop);

}  // namespace zq
