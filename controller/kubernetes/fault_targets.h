// Reads the pods and Services that an experiment's faults name, and the pods that they could evict.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "controller/kubernetes/client.h"
#include "controller/plan/pods.h"

namespace zq::kubernetes {

// Converts the items of a PodList, without the pods that have no node yet.
[[nodiscard]] std::vector<SelectedPod> parse_selected_pods(const nlohmann::json& pods);
// Returns the target ports of Services. They come from the EndpointSlices, where named ports are resolved.
[[nodiscard]] std::vector<ServicePort> parse_service_ports(const nlohmann::json& services,
                                                           const nlohmann::json& slices);

// Lists the pods of each selector. Fails like Client::list().
Result<SelectedPods> list_selected_pods(const Client& client, const std::vector<PodSelector>& selectors);
// Reads what the planner needs. Sends no request if the faults name no pods, components or ports.
Result<PodReading> read_fault_targets(const Cluster& cluster, const Experiment& experiment, const Site* site);

// Returns for how many seconds a Pod may stay on a lost node, or nullopt if no eviction would stop it.
[[nodiscard]] std::optional<double> toleration_of_node_loss(const nlohmann::json& pod);

struct ShortestToleration {
  double seconds = 0;
  std::string reason;
};
// Reads the pods of all namespaces. Returns nullopt if none can be evicted, and 0 s if they cannot be listed.
[[nodiscard]] std::optional<ShortestToleration> read_shortest_toleration(const Cluster& cluster, const Site* site);

}  // namespace zq::kubernetes
