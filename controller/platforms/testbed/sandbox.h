// Runs a copy of a Compose project as a sandbox: the user's files are copy-on-write, and a firewall refuses its calls
// to the outside. Both are in the kernel before the first of the user's programs starts, and stay until the last has
// gone, whatever happens to the command.
#pragma once

#include "controller/platforms/compose/engine.h"
#include "controller/platforms/testbed/state.h"
#include "controller/site/blocked_call.h"

namespace zq::testbed {

// Starts the copy that `state` plans, and waits for its health checks. Fails with kUnavailable if a container fails.
// Call tear_down() in any case.
Status start_sandbox(const Cluster& cluster, State& state, const compose::Call& call);

// Lets the copy call the hosts that the cluster declares, and saves the state. Open connections would outlast the end
// of a permission, so it fails with kRefused if the copy may call a host that is no longer declared.
Status allow_declared_hosts(const Cluster& cluster, State& state);

// Returns the calls that the firewall has refused, or none if the project has no firewall.
[[nodiscard]] std::set<BlockedCall> blocked_calls(const ProjectState& project);

// Removes the containers, and then the firewall. The overlays are mounts of the testbed like any other. Idempotent.
Status remove_sandbox(const ProjectState& project);

}  // namespace zq::testbed
