// Reads the pods and Services that an experiment's faults name, and the pods that they could evict.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "controller/plan/pods.h"
#include "controller/platforms/kubernetes/api/client.h"

namespace zq::kubernetes {

// Returns the name that a Pod's node has in the cluster file, which may differ from that in Kubernetes. Returns the
// latter if the file lacks the node, and "" if the pod has no node yet.
[[nodiscard]] std::string node_name_of_pod(const Cluster& cluster, const nlohmann::json& pod);
// Converts the items of a PodList, without the pods that have no node yet.
[[nodiscard]] std::vector<SelectedPod> parse_selected_pods(const Cluster& cluster, const nlohmann::json& pods);
// Returns the target ports of Services. They come from the EndpointSlices, where named ports are resolved.
[[nodiscard]] std::vector<ServicePort> parse_service_ports(const nlohmann::json& services,
                                                           const nlohmann::json& slices);

// Lists the pods of each selector. Fails like Client::list().
Result<SelectedPods> list_selected_pods(const Client& client, const Cluster& cluster,
                                        const std::vector<PodSelector>& selectors);
// Lists the Services of a namespace for parse_service_ports(). Fails like Client::list().
Result<std::vector<ServicePort>> list_target_ports(const Client& client, const std::string& name_space);

// Returns the name by which the samples of connections know a Pod.
[[nodiscard]] std::string socket_owner_of_pod(const nlohmann::json& pod);
// Returns for how many seconds a Pod may stay on a lost node, or nullopt if no eviction would stop it.
[[nodiscard]] std::optional<double> toleration_of_node_loss(const nlohmann::json& pod);

// Passes each item of the collection at an API path to `visit`, as Client::for_each() does.
using VisitItems =
    std::function<Status(const std::string& path, const std::function<void(const nlohmann::json&)>& visit)>;
// Reads the Nodes and the pods of all namespaces, or else those of the apps' namespaces. Fails like `visit_items` if
// not even these can be listed.
Result<PodPlacement> read_pod_placement(const Cluster& cluster, const VisitItems& visit_items);

}  // namespace zq::kubernetes
