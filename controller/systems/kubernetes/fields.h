// Reads common fields of Kubernetes objects. A missing field reads as empty, as it does in Kubernetes.
#pragma once

#include <algorithm>

#include "controller/systems/common/json.h"
#include "controller/systems/facts.h"

namespace zq::kubernetes::fields {

inline constexpr const char* kZoneKey = "topology.kubernetes.io/zone";
inline constexpr const char* kUnreachableTaint = "node.kubernetes.io/unreachable";
inline constexpr const char* kNotReadyTaint = "node.kubernetes.io/not-ready";
inline constexpr const char* kRequired = "requiredDuringSchedulingIgnoredDuringExecution";

// Returns the first element of the array at the path, or an empty value.
[[nodiscard]] inline const nlohmann::json& first_at(const nlohmann::json& root, JsonPath path) {
  const nlohmann::json& list = json_list(root, path);
  return list.empty() ? list : list.front();
}
[[nodiscard]] inline std::string object_name(const nlohmann::json& object) {
  return text_at(object, {"metadata", "name"});
}
[[nodiscard]] inline std::string object_namespace(const nlohmann::json& object) {
  return text_at(object, {"metadata", "namespace"});
}
[[nodiscard]] inline std::map<std::string, std::string> object_labels(const nlohmann::json& object) {
  return json_texts(object, {"metadata", "labels"});
}
// Returns copies of the containers that run as long as the pod: the ordinary ones, and then its native sidecars.
[[nodiscard]] inline std::vector<nlohmann::json> lasting_containers(const nlohmann::json& pod) {
  const nlohmann::json& ordinary = json_list(pod, {"spec", "containers"});
  std::vector<nlohmann::json> all(ordinary.begin(), ordinary.end());
  for (const nlohmann::json& container : json_list(pod, {"spec", "initContainers"})) {
    if (text_at(container, {"restartPolicy"}) == "Always") all.push_back(container);
  }
  return all;
}
// Returns the status of an object's condition, such as "True".
[[nodiscard]] inline std::string condition_of(const nlohmann::json& object, std::string_view type) {
  for (const nlohmann::json& condition : json_list(object, {"status", "conditions"})) {
    if (text_at(condition, {"type"}) == type) return text_at(condition, {"status"});
  }
  return "";
}
// Returns whether the condition Ready of a pod is true. `pod` must not be null.
[[nodiscard]] inline bool is_pod_ready(const nlohmann::json* pod) { return condition_of(*pod, "Ready") == "True"; }
// Returns whether all containers of a pod have terminated and will not restart.
[[nodiscard]] inline bool has_pod_ended(const nlohmann::json& pod) {
  const std::string phase = text_at(pod, {"status", "phase"});
  return phase == "Succeeded" || phase == "Failed";
}
// Returns the addresses of a pod, at most one for each IP family.
[[nodiscard]] inline std::vector<IpAddress> ips_of_pod(const nlohmann::json& pod) {
  std::vector<IpAddress> addresses;
  for (const nlohmann::json& entry : json_list(pod, {"status", "podIPs"})) {
    if (const auto address = IpAddress::parse(text_at(entry, {"ip"}))) addresses.push_back(*address);
  }
  return addresses;
}
[[nodiscard]] inline bool uses_host_network(const nlohmann::json& pod) {
  return json_bool(pod, {"spec", "hostNetwork"}).value_or(false);
}
// Returns the addresses that a pod does not share with its node.
[[nodiscard]] inline std::vector<IpAddress> own_ips_of_pod(const nlohmann::json& pod) {
  return uses_host_network(pod) ? std::vector<IpAddress>{} : ips_of_pod(pod);
}
// Returns a Node's zone and region, from the current labels or else the deprecated ones.
[[nodiscard]] inline TopologyLabels node_topology(const nlohmann::json& node) {
  const auto label = [&](const std::string& level) {
    return json_string(node, {"metadata", "labels", "topology.kubernetes.io/" + level})
        .value_or(text_at(node, {"metadata", "labels", "failure-domain.beta.kubernetes.io/" + level}));
  };
  return {.by = "label", .zone = label("zone"), .region = label("region")};
}
// Returns the pod's first toleration that matches the taint, which is the one that Kubernetes applies, or null.
[[nodiscard]] inline const nlohmann::json* toleration_for(const nlohmann::json& pod, const nlohmann::json& taint) {
  for (const nlohmann::json& toleration : json_list(pod, {"spec", "tolerations"})) {
    const auto same = [&](const char* key) { return text_at(toleration, {key}) == text_at(taint, {key}); };
    const auto covers = [&](const char* key) { return same(key) || text_at(toleration, {key}).empty(); };
    if (covers("key") && covers("effect") && (same("value") || text_at(toleration, {"operator"}) == "Exists"))
      return &toleration;
  }
  return nullptr;
}
// Returns how long the pod may stay on a node that has the NoExecute taint `key`; nullopt means forever.
[[nodiscard]] inline std::optional<double> seconds_until_eviction(const nlohmann::json& pod, const char* key) {
  const nlohmann::json* const toleration = toleration_for(pod, {{"key", key}, {"effect", "NoExecute"}});
  if (toleration == nullptr) return 0;
  return json_number(*toleration, {"tolerationSeconds"});
}

}  // namespace zq::kubernetes::fields
