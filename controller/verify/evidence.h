// Checks the agents' counters to verify that each fault was active on every planned node and path, and nowhere else. It
// does no I/O. A finding that makes the run invalid means that the run says nothing about the cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "controller/plan/plan.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/findings.h"
#include "results/records/gate_records.h"
#include "results/records/records.h"

namespace zq {

// Returns the name of the planned phase at `instant`, relative to the fault's start, or an empty string.
[[nodiscard]] std::string phase_at(const Plan& plan, Nanos instant);

// Checks that partitioned paths receive no probe and that all other paths work. A path works if at least 90 % of the
// probes arrive, or all but two if there are few.
[[nodiscard]] Findings assess_paths(const std::vector<PathRecord>& records);

// Compares the packet filters' counters with the plan. Each node must report every filter rule and pass no packet while
// a rule drops. For rules that begin at the fault's start T, last passed < T <= first dropped must hold. For each pair
// of node groups, direction and rule:
// - A fault that drops or rejects all traffic must hit a packet. It is only unproven, not invalid, if no probe in
//   `paths` was sent while it was active. A flapping fault must also let a packet pass.
// - A fault that drops or rejects some traffic is unproven unless it hits a packet. For ports that are blocked both
//   ways, and for nodes without an agent, one direction is enough, because a dropped request gets no response.
// - An impairment is unproven unless it hits a packet. A gray failure must hit a connection between any of its groups.
// The `lost_nodes` need no counters, because their peers enforced their faults.
[[nodiscard]] Findings assess_gates(const Plan& plan, const Cluster& cluster, MonoTime fault_at,
                                    const std::vector<FaultEvidenceRecord>& evidence,
                                    const std::vector<PathRecord>& paths, const std::set<std::string>& lost_nodes = {});

// Returns a finding if the node passed packets that it should have delayed.
[[nodiscard]] Findings assess_counters(const std::string& node, const zonequake::EvidenceReply& reply);
// Returns a finding for each delay or rate-limit queue that overflowed and dropped packets.
[[nodiscard]] Findings assess_queues(const std::vector<QueueRecord>& queues);

// Returns findings for actions of process faults (kill, stop, ...) that failed, never ran or ran late, and for graceful
// stops that took over half of the fault's duration.
[[nodiscard]] Findings assess_steps(const std::vector<ProcessRecord>& steps);

}  // namespace zq
