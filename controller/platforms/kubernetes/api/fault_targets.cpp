#include "controller/platforms/kubernetes/api/fault_targets.h"

#include <netinet/in.h>

#include <algorithm>
#include <cstdlib>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/base/url.h"
#include "controller/plan/apps.h"
#include "controller/systems/common/json.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"
#include "controller/systems/kubernetes/workloads.h"
#include "experiments/format/experiment/process_target.h"

namespace zq::kubernetes {
namespace {

std::string namespace_path(const std::string& name_space) {
  return name_space.empty() ? "" : "/namespaces/" + percent_encoded(name_space);
}

// Returns the UID of a static pod, which differs from that of its mirror in the API. Other pods have none.
std::optional<std::string> static_uid_of(const nlohmann::json& pod) {
  return json_string(pod, {"metadata", "annotations", "kubernetes.io/config.mirror"});
}

void add_service_ports(const nlohmann::json& service, const nlohmann::json& slice, std::vector<ServicePort>& all) {
  const auto number = [](const nlohmann::json& port) {
    return static_cast<std::uint16_t>(json_number(port, {"port"}).value_or(0));
  };
  for (const nlohmann::json& port : json_list(service, {"spec", "ports"})) {
    const std::string name = json_string(port, {"protocol"}).value_or("TCP");
    const auto protocol = static_cast<std::uint8_t>(name == "TCP"   ? IPPROTO_TCP
                                                    : name == "UDP" ? IPPROTO_UDP
                                                                    : IPPROTO_SCTP);
    for (const nlohmann::json& target : json_list(slice, {"ports"})) {
      if (text_at(target, {"name"}) != text_at(port, {"name"}) || number(target) == 0) continue;
      add_once(all, {text_at(service, {"metadata", "namespace"}), protocol, number(port), number(target)});
    }
  }
}

bool is_placed_for_app(const Cluster& cluster, const nlohmann::json& pod) {
  const AppOwner owner = owner_of(pod);
  const std::string name_space = text_at(pod, {"metadata", "namespace"});
  return owner.kind != "DaemonSet" && std::ranges::any_of(cluster.apps, [&](const AppSpec& app) {
           if (app.name_space != name_space || app.is_shared) return false;
           return app.is_canary() ? text_at(pod, {"metadata", "labels", kAppLabel}) == app.name
                                  : is_instance_of(app, owner, fields::object_labels(pod));
         });
}

PodPlacement::Pod placed_pod(const Cluster& cluster, const nlohmann::json& pod) {
  const AppOwner owner = owner_of(pod);
  const std::string name_space = text_at(pod, {"metadata", "namespace"});
  const bool may_serve_others = owner.kind != "Job" && owner.kind != "Node" && owner.kind != "DaemonSet";
  return {.name_space = name_space,
          .name = fields::object_name(pod),
          .toleration = toleration_of_node_loss(pod),
          .is_app = is_placed_for_app(cluster, pod),
          .may_serve_others = may_serve_others,
          .socket_owner = socket_owner_of_pod(pod),
          .workload = may_serve_others ? name_space + "/" + owner.name : "",
          .is_ready = fields::is_pod_ready(&pod),
          .addresses = fields::own_ips_of_pod(pod)};
}

// A member that is being deleted comes back under its name, whereas a replica already has its successor.
void count_in_workload(const nlohmann::json& pod, bool is_tested, const std::string& name, PodPlacement& placement) {
  const bool has_members = !keeps_replica_count(owner_of(pod));
  if (name.empty() || (has_members ? fields::has_pod_ended(pod) : !is_live(pod))) return;
  PodPlacement::Workload& workload = placement.workloads[name];
  // Nothing tells a quorum from independent members, and two gain nothing by voting.
  workload.needs_majority = ++workload.instances > 2 && has_members;
  workload.is_tested = is_tested;
  workload.is_name_server =
      contains(std::array{"kube-dns", "coredns"}, text_at(pod, {"metadata", "labels", "k8s-app"}));
}

}  // namespace

std::string node_name_of_pod(const Cluster& cluster, const nlohmann::json& pod) {
  std::string name = text_at(pod, {"spec", "nodeName"});
  const auto address = IpAddress::parse(text_at(pod, {"status", "hostIP"}));
  if (!address || cluster.find_node(name) != nullptr) return name;
  for (const Node& node : cluster.nodes) {
    if (contains(node.addresses, IpPrefix::host(*address))) return node.name;
  }
  return name;
}

std::vector<SelectedPod> parse_selected_pods(const Cluster& cluster, const nlohmann::json& pods) {
  const char* const own_name = std::getenv("HOSTNAME");
  std::vector<SelectedPod> all;
  for (const nlohmann::json& item : pods) {
    const auto metadata = [&](std::string_view key) { return text_at(item, {"metadata", key}); };
    const std::string node = node_name_of_pod(cluster, item);
    if (node.empty()) continue;
    const auto phase = json_string(item, {"status", "phase"});
    const auto static_uid = static_uid_of(item);
    auto labels = json_texts(item, {"metadata", "labels"});
    all.push_back({.name = metadata("namespace") + "/" + metadata("name"),
                   .uid = static_uid.value_or(metadata("uid")),
                   .node = node,
                   .runs = phase == "Running",
                   .ends = fields::has_pod_ended(item) || !metadata("deletionTimestamp").empty(),
                   .host_network = fields::uses_host_network(item),
                   .control_plane = static_uid && labels["tier"] == "control-plane",
                   .is_ours = labels["app.kubernetes.io/name"].starts_with("zonequake") ||
                              (own_name != nullptr && metadata("name") == own_name)});
    all.back().addresses = fields::ips_of_pod(item);
  }
  return all;
}

std::vector<ServicePort> parse_service_ports(const nlohmann::json& services, const nlohmann::json& slices) {
  std::vector<ServicePort> all;
  for (const nlohmann::json& slice : slices) {
    const auto owner = json_string(slice, {"metadata", "labels", "kubernetes.io/service-name"});
    for (const nlohmann::json& service : services) {
      if (json_string(service, {"metadata", "name"}) == owner) add_service_ports(service, slice, all);
    }
  }
  return all;
}

Result<SelectedPods> list_selected_pods(const Client& client, const Cluster& cluster,
                                        const std::vector<PodSelector>& selectors) {
  SelectedPods all;
  for (const PodSelector& selector : selectors) {
    ZQ_TRY(const auto pods,
           client.list(fmt::format("/api/v1{}/pods?labelSelector={}", namespace_path(selector.name_space),
                                   percent_encoded(selector.labels))));
    all[selector] = parse_selected_pods(cluster, pods);
  }
  return all;
}

Result<std::vector<ServicePort>> list_target_ports(const Client& client, const std::string& name_space) {
  ZQ_TRY(const auto services, client.list("/api/v1" + namespace_path(name_space) + "/services"));
  ZQ_TRY(const auto slices, client.list("/apis/discovery.k8s.io/v1" + namespace_path(name_space) + "/endpointslices"));
  return parse_service_ports(services, slices);
}

// Returns what owner_of_cgroup() makes of the pod's cgroup.
std::string socket_owner_of_pod(const nlohmann::json& pod) {
  constexpr std::size_t kUidDigits = 8;
  const std::string uid = static_uid_of(pod).value_or(text_at(pod, {"metadata", "uid"}));
  return fmt::format("{} {}", kPodOwner, uid.substr(0, kUidDigits));
}

std::optional<double> toleration_of_node_loss(const nlohmann::json& pod) {
  if (static_uid_of(pod) || fields::has_pod_ended(pod)) return std::nullopt;
  std::optional<double> shortest;
  for (const char* const taint : {fields::kUnreachableTaint, fields::kNotReadyTaint}) {
    const std::optional<double> tolerated = fields::seconds_until_eviction(pod, taint);
    if (tolerated && (!shortest || *tolerated < *shortest)) shortest = std::max(0.0, *tolerated);
  }
  return shortest;
}

Result<PodPlacement> read_pod_placement(const Cluster& cluster, const VisitItems& visit_items) {
  std::map<std::string, NodeId> listed;  // by name and by address
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    listed[cluster.nodes[id].name] = id;
    for (const IpPrefix& prefix : cluster.nodes[id].addresses) {
      if (prefix.is_host()) listed[prefix.address().to_string()] = id;
    }
  }
  std::map<std::string, PodPlacement::Host> hosts;
  const auto add_host = [&](const nlohmann::json& object) {
    const NodeState state = NodeState::parse(object);
    PodPlacement::Host& host = hosts[state.hosts.front()];
    host = {.name = state.hosts.front(), .zone = fields::node_topology(object).zone, .is_ready = state.ready == "True"};
    for (const std::string& name : state.hosts) {
      if (!host.node && listed.contains(name)) host.node = listed.at(name);
    }
  };
  PodPlacement placement;
  const std::vector<std::string> tested = app_namespaces(cluster);
  const auto add_pod = [&](const nlohmann::json& pod) {
    if (text_at(pod, {"metadata", "labels", "app.kubernetes.io/name"}) == "zonequake-agent") return;
    PodPlacement::Pod placed = placed_pod(cluster, pod);
    count_in_workload(pod, contains(tested, placed.name_space), placed.workload, placement);
    const auto host = hosts.find(text_at(pod, {"spec", "nodeName"}));
    if (host != hosts.end() && is_live(pod)) host->second.pods.push_back(std::move(placed));
  };
  ZQ_RETURN_IF_ERROR(visit_items("/api/v1/nodes", add_host));
  if (const Status all = visit_items("/api/v1/pods", add_pod); !all) {
    placement.incomplete = all.error().message;
    placement.workloads.clear();
    for (auto& [name, host] : hosts) host.pods.clear();
    for (const std::string& name_space : tested)
      ZQ_RETURN_IF_ERROR(visit_items("/api/v1" + namespace_path(name_space) + "/pods", add_pod));
  }
  for (auto& [name, host] : hosts) placement.hosts.push_back(std::move(host));
  return placement;
}

}  // namespace zq::kubernetes
