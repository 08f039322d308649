// Reads the pods and Services that an experiment's faults name.
#pragma once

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

}  // namespace zq::kubernetes
