// Turns the workloads in a scheduler's groups into the apps of a cluster.
#pragma once

#include "controller/site/site.h"
#include "controller/systems/system_kind.h"

namespace zq {

// Completes the user's own apps of one of the cluster's systems, which must have SystemTraits::groups, and adds an app
// for every other workload in its `groups`. Fails like ListGroup, or with kInput if a group or an app has no workload.
Status add_groups(Cluster& cluster, const SystemSpec& system, const GetFromSystem& get);

// Does that for each such system, through the agents of its nodes. `testbed` may be null.
Status add_current_groups(Cluster& cluster, const Site* testbed);

}  // namespace zq
