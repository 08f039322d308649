// Plans faults for multicast and broadcast packets. One such packet reaches several groups, so the sender cannot impair
// it for only one of them. Each receiver does that instead; see the table in docs/reference/faults.md.
#pragma once

#include <vector>

#include "controller/plan/plan.h"

namespace zq {

// Returns the receiver's filter rules, with impairments limited to multicast, since the sender's agent impairs unicast.
[[nodiscard]] std::vector<FaultSegment> segments_at_receiver(const std::vector<FaultSegment>& segments);

// Removes from the fault schedules the multicast impairments that the nodes cannot enforce, and fills in
// Plan::untreated.
void settle_multicast(const PlanInput& input, Plan& plan);

}  // namespace zq
