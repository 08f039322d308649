// Converts a plan into requests for the agents, and their replies into store records on the controller's clock.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "controller/fleet/fleet.h"
#include "controller/plan/plan.h"
#include "controller/plan/safety/control_path.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/run/runner.h"
#include "controller/verify/clock.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/gate_records.h"
#include "results/records/records.h"

namespace zq {

// Returns the requests that arm the nodes (attach their packet filters).
[[nodiscard]] ArmRequests arm_requests(const Cluster& cluster, const Plan& plan, const zonequake::RunRef& run,
                                       const ArmSettings& settings, const ControlPath& control = {});

// Returns the nodes that the plan disconnects from the controller, and when they must save their path counters.
// load_requests() adds the end time. `stage` is the number of the first path measurement stage during the fault.
[[nodiscard]] zonequake::Disconnection disconnection_of(const Cluster& cluster, const Plan& plan, std::uint32_t stage);

// Returns each agent's fault schedule and process steps, with times converted to its clock. `clocks` is by node.
[[nodiscard]] std::vector<zonequake::LoadRequest> load_requests(const Plan& plan, const zonequake::RunRef& run,
                                                                MonoTime fault_at,
                                                                const std::vector<ClockEstimate>& clocks,
                                                                const std::vector<AgentStep>& steps,
                                                                const zonequake::Disconnection& disconnection = {});

// Converts a packet filter's counters to store records. `offset` is the agent's clock minus the controller's.
[[nodiscard]] std::vector<FaultEvidenceRecord> evidence_records(const Cluster& cluster, const Plan& plan, NodeId node,
                                                                const zonequake::EvidenceReply& reply, Nanos offset);
[[nodiscard]] std::vector<QueueRecord> queue_records(const Cluster& cluster, const Plan& plan, NodeId node,
                                                     const zonequake::EvidenceReply& reply);
[[nodiscard]] std::vector<ProcessRecord> process_records(const std::string& node, const zonequake::ProcessReply& reply,
                                                         Nanos offset);
// These return an agent's capabilities as JSON for the store, and the names of those that it has.
[[nodiscard]] std::string capabilities_text(const zonequake::DescribeReply& reply);
[[nodiscard]] std::set<std::string> capability_names(const zonequake::DescribeReply& reply);

}  // namespace zq
