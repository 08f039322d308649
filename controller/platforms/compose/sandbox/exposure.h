// What a test of a Compose project can change although a copy is a sandbox.
//
// This folder is the sandbox for the copy of a Compose project: its overlay file systems, its firewall (BPF on its
// cgroup), and the list of Compose features that can escape both.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "experiments/format/cluster/cluster.h"

namespace zq::compose {

// Describes what no sandbox contains of a project. That is all but its own bridges and volumes, stored files, and the
// keys of a service that are known to be safe.
[[nodiscard]] std::vector<std::string> shared_with_copy(const nlohmann::json& model);

// Returns the names, addresses and prefixes that the cluster's externals declare. A copy may call those.
[[nodiscard]] std::vector<std::string> declared_hosts(const Cluster& cluster);

// Returns a sentence without a period for each reason to ask the user before a command uses the project.
[[nodiscard]] std::vector<std::string> describe_exposure(const Cluster& cluster);

}  // namespace zq::compose
