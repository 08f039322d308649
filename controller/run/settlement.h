// The end of a run: collects the agents' packet counters and disarms the nodes.
#pragma once

#include "controller/run/fault.h"
#include "results/records/gate_records.h"

namespace zq {

// The packet counters of the nodes' gates (BPF filters) and traffic-shaping queues, as records for the run's database.
struct PacketCounters {
  std::vector<FaultEvidenceRecord> evidence;
  std::vector<QueueRecord> queues;

  // Converts each node's reported packet counters to records, and their timestamps to the controller's clock.
  PacketCounters(const RunContext& run, const Plan& plan, const std::map<NodeId, zonequake::EvidenceReply>& replies);
  void record(Recorder& recorder) const;
};

// Evaluates every node's packet counters, queues and process faults, and disarms the nodes. `fault` is null if no fault
// started. `completed` means that the run went as planned, so the counters can be compared with the plan. Returns each
// node's last counters.
std::map<NodeId, zonequake::EvidenceReply> settle(const RunContext& run, Watch& watch, const Preparation& preparation,
                                                  const FaultInForce* fault, bool completed);

// Returns the targets, such as "unit web.service", that may still be stopped or paused at `now` if the node's agent
// last answered at `heard`. Both times are relative to the fault's start.
[[nodiscard]] std::vector<std::string> may_be_stopped(const std::vector<AgentStep>& steps, NodeId node, Nanos heard,
                                                      Nanos now);

// Returns the targets of process faults, such as "web.service", whose start or resume has begun but not finished.
[[nodiscard]] std::vector<std::string> not_back_yet(const std::vector<ProcessRecord>& steps);

}  // namespace zq
