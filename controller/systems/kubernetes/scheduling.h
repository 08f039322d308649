// Translates what kube-scheduler considers about a pod into the terms of the placement model. Does no I/O.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "controller/systems/facts.h"
#include "controller/systems/kubernetes/label_index.h"

namespace zq::kubernetes {

using PodList = std::vector<const nlohmann::json*>;

// Returns the value of a quantity such as "100m", "1.5Gi" or "1e3", and 0 for an empty text.
[[nodiscard]] double quantity_value(const std::string& text);

// Returns a Node's allocatable resources minus the requests of its pods.
[[nodiscard]] Resources unrequested(const nlohmann::json& node, const PodList& pods);

// Returns whether a Node matches one of the nodeSelectorTerms of a pod or a volume, or there are none.
[[nodiscard]] bool matches_terms(const nlohmann::json& node, const nlohmann::json& terms);

// Most apps have the same rules for nodes, so it tries each set of rules on the nodes only once.
class PlacementReader {
 public:
  // The Nodes must outlive it.
  explicit PlacementReader(const nlohmann::json& nodes) : nodes_(nodes) {}

  // Sets the requests and the placement rules of an app from the newest of its pods. `neighbours` has each pod of its
  // namespace as an item. Rules that depend on other apps are not modelled, and are added to `app.unknown`.
  void read(const PodList& pods, const LabelIndex& neighbours, AppFacts& app);

 private:
  [[nodiscard]] SpreadLimit spread_limit(const nlohmann::json& pod, const nlohmann::json& rule);

  const nlohmann::json& nodes_;
  std::map<nlohmann::json, std::set<std::string>> excluded_;
  std::map<nlohmann::json, std::shared_ptr<const std::set<std::string>>> members_of_domains_;
};

}  // namespace zq::kubernetes
