// Starts and removes a disposable copy of a Compose project, with its own containers, networks and volumes.
//
// Docker gives a container a new network namespace at each start, in which it would escape its agent and the fault. In
// a copy, an idle container called the holder owns the network of each, as the pause container does for a pod.
#pragma once

#include "controller/platforms/compose/containers.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::compose {

// Returns the image of a service in the copy `project`. An image that the project builds has a tag of the copy, so that
// building it leaves the user's alone.
[[nodiscard]] std::string image_in_copy(const nlohmann::json& model, const std::string& service,
                                        const std::string& project);

// Returns the cgroup of all containers of the copy `project`, which is directly below the root.
[[nodiscard]] std::string cgroup_of_copy(const std::string& project);

// Returns the model of the copy with the name `project`. If the cluster has real addresses, the containers get those.
[[nodiscard]] nlohmann::json model_of_copy(const Cluster& cluster, const std::string& project);

// Starts the holders of the copy with that `model`, and so its networks and its cgroup, but none of the user's
// programs. Fails with kInput if a project of the user has its name. Call remove_copy() in any case.
Status start_holders(const ComposeSpec& spec, const nlohmann::json& model, const Call& call);
// Builds and pulls the images, starts the rest, and waits for its health checks. Fails with kUnavailable if a container
// fails.
Status start_programs(const ComposeSpec& spec, const nlohmann::json& model, const Call& call);

// Removes the copy's containers, networks and volumes, and the holders' image. Idempotent.
Status remove_copy(const Engine& engine, const std::string& project);

}  // namespace zq::compose
