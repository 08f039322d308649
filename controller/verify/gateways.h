// Finds traffic that a partition did not stop although its next hop was on the other side. A gate knows only a packet's
// two ends, whereas the real loss of a zone would also take the gateways in it. It does no I/O.
#pragma once

#include <map>

#include "agent.pb.h"
#include "controller/plan/plan.h"
#include "results/records/findings.h"

namespace zq {

// Returns a finding that prevents a pass for each such gateway.
[[nodiscard]] Findings assess_gateways(const Cluster& cluster, const Plan& plan,
                                       const std::map<NodeId, zonequake::EvidenceReply>& counters);

}  // namespace zq
