// The agents of zonequake's Helm release, as a session reaches them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "controller/fleet/api_use.h"
#include "controller/fleet/managed_agents.h"

namespace zq::kubernetes {

// Reads the release (see api/release.h). Returns null if no agent is on TCP. The cluster must have a pod_system().
[[nodiscard]] std::unique_ptr<ManagedAgents> find_release_agents(const Cluster& cluster,
                                                                 const std::vector<std::string>& addresses,
                                                                 const ApiUse& api);

}  // namespace zq::kubernetes
