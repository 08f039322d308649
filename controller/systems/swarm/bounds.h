// Derives bounds (time limits for experiments) from swarmkit's timeouts.
#pragma once

#include <optional>
#include <vector>

#include "controller/systems/common/bounds.h"
#include "controller/systems/swarm/answers.h"

namespace zq::swarm {

// Returns the bounds that depend on the cluster spec, and those that depend on `services`, the services of the cluster
// file's apps. Omits the bounds of an argument that is unset. `manager_zones` is the number of zones with a manager.
[[nodiscard]] Bounds swarm_bounds(const std::optional<SwarmInfo::Spec>& spec,
                                  const std::optional<std::vector<SwarmService>>& services, std::size_t manager_zones);

}  // namespace zq::swarm
