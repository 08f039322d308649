// Tests the ports that a run needs, for `zonequake agents doctor`.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "controller/fleet/session.h"
#include "controller/run/hosting.h"

namespace zq {

// Returns, by node, a message for each port that the node cannot reach or could not test. It tests the path probes and
// bulk traffic of a partition along the zones, and the ports that the node's queries and write clients connect to.
// Agents listen for each other only while they are armed, so this arms them without a fault for a few seconds.
// All agents of `fleet` must have answered describe().
[[nodiscard]] std::vector<std::vector<std::string>> find_blocked_ports(FleetSession& fleet, const Cluster& cluster,
                                                                       const Hosting& hosting,
                                                                       const std::stop_token& stop);

}  // namespace zq
