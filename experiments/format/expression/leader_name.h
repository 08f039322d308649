// The names under which plans look up and record leaders.
#pragma once

#include <string>

#include "experiments/format/cluster/cluster.h"

namespace zq {

inline constexpr const char* kSchedulerLeader = "scheduler";

// Returns the name of the leader that `leader(argument)` means, where find_system_by() resolves the argument to
// `system`. That is the system's name, except that Kubernetes' schedulers elect a leader apart from its masters.
[[nodiscard]] inline std::string leader_name(const SystemSpec& system, const std::string& argument) {
  return system.traits.pods && argument == kSchedulerLeader ? argument : system.name;
}

}  // namespace zq
