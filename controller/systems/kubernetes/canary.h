// The Kubernetes objects that zonequake creates for a run. controller/platforms/kubernetes/api/run_objects.h creates
// and deletes them.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "experiments/format/cluster/cluster.h"

namespace zq::kubernetes {

// The label of a canary's pods that has its name.
inline constexpr const char* kAppLabel = "zonequake/app";

// The ConfigMap that exists for as long as a run does. It keeps other runs away from the canaries, and the adapter
// updates it to see whether writes commit.
inline constexpr const char* kRunConfigMap = "zonequake-run";
// A JSON patch that swaps that ConfigMap's two values. An API server does not write an update that changes nothing.
inline constexpr const char* kSwapPatch =
    R"([{"op":"move","from":"/data/a","path":"/data/c"},{"op":"move","from":"/data/b","path":"/data/a"},)"
    R"({"op":"move","from":"/data/c","path":"/data/b"}])";
[[nodiscard]] nlohmann::json run_config_map();
[[nodiscard]] std::string run_config_map_path(const std::string& name_space);

// Returns the URL path of a namespace's objects: ("apps/v1", "shop", "deployments").
[[nodiscard]] std::string collection_path(const std::string& api_version, const std::string& name_space,
                                          const std::string& resource);
// Returns the name of the app's Deployment or StatefulSet. That of the user's own app is assumed to be the app's name.
[[nodiscard]] std::string workload_name(const AppSpec& app);
// Returns the query parameter that selects the app's pods: "labelSelector=app%3Dshop".
[[nodiscard]] std::string pods_query(const AppSpec& app);

struct CanaryImage {
  std::string name;
  nlohmann::json pull_secrets = nlohmann::json::array();
};
// Returns the canary's Service, its Deployment or StatefulSet, and its PodDisruptionBudget if it has one. `zone_label`
// is the node label to spread the pods by. Fails with kInput if the app's options are invalid.
Result<std::vector<nlohmann::json>> canary_objects(const AppSpec& app, const CanaryImage& image,
                                                   const std::string& zone_label);

// The value of kCanaryLabel on the clients' Jobs and pods.
inline constexpr const char* kClientLabelValue = "client";
// Returns the Job that runs one of the pods, and deletes itself soon after the last client has gone.
[[nodiscard]] nlohmann::json client_job(const ClientPods& pods, const std::string& node, const CanaryImage& image);

}  // namespace zq::kubernetes
