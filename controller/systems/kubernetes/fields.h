// Reads common fields of Kubernetes objects. A missing field reads as empty, as it does in Kubernetes.
#pragma once

#include <algorithm>

#include "controller/systems/common/json.h"
#include "controller/systems/facts.h"

namespace zq::kubernetes::fields {

using Path = std::initializer_list<std::string_view>;

inline constexpr const char* kZoneKey = "topology.kubernetes.io/zone";
inline constexpr const char* kRequired = "requiredDuringSchedulingIgnoredDuringExecution";

[[nodiscard]] inline std::string text_at(const nlohmann::json& root, Path path) {
  return json_string(root, path).value_or("");
}
// Returns the first element of the array at the path, or an empty value.
[[nodiscard]] inline const nlohmann::json& first_at(const nlohmann::json& root, Path path) {
  const nlohmann::json& list = json_list(root, path);
  return list.empty() ? list : list.front();
}
[[nodiscard]] inline std::string object_name(const nlohmann::json& object) {
  return text_at(object, {"metadata", "name"});
}
[[nodiscard]] inline std::map<std::string, std::string> object_labels(const nlohmann::json& object) {
  return json_texts(object, {"metadata", "labels"});
}
// Returns whether the condition of a Node or a pod is "True".
[[nodiscard]] inline bool has_condition(const nlohmann::json& object, std::string_view type) {
  return std::ranges::any_of(json_list(object, {"status", "conditions"}), [&](const auto& condition) {
    return text_at(condition, {"type"}) == type && text_at(condition, {"status"}) == "True";
  });
}
// Returns a Node's zone and region, from the current labels or else the deprecated ones.
[[nodiscard]] inline TopologyLabels node_topology(const nlohmann::json& node) {
  const auto label = [&](const std::string& level) {
    return json_string(node, {"metadata", "labels", "topology.kubernetes.io/" + level})
        .value_or(text_at(node, {"metadata", "labels", "failure-domain.beta.kubernetes.io/" + level}));
  };
  return {.by = "label", .zone = label("zone"), .region = label("region")};
}

}  // namespace zq::kubernetes::fields
