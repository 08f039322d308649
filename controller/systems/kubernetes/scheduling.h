// Translates what kube-scheduler considers about a pod into the terms of the placement model. Does no I/O.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "controller/systems/facts.h"

namespace zq::kubernetes {

using PodList = std::vector<const nlohmann::json*>;

// Returns the value of a quantity such as "100m", "1.5Gi" or "1e3", and 0 for an empty text.
[[nodiscard]] double quantity_value(const std::string& text);

// Returns a Node's allocatable resources minus the requests of its pods.
[[nodiscard]] Resources unrequested(const nlohmann::json& node, const PodList& pods);

// Returns whether a Node matches one of the nodeSelectorTerms of a pod or a volume, or there are none.
[[nodiscard]] bool matches_terms(const nlohmann::json& node, const nlohmann::json& terms);

// Sets the requests and the placement rules of an app from the newest of its pods. `neighbours` are all pods of its
// namespace. Rules that depend on other apps are not modelled, and are added to `app.unknown`.
void read_placement(const PodList& pods, const PodList& neighbours, const nlohmann::json& nodes, AppFacts& app);

}  // namespace zq::kubernetes
