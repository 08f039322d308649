#include "controller/kubernetes/fault_targets.h"

#include <netinet/in.h>

#include <algorithm>
#include <cstdlib>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "controller/systems/common/json.h"
#include "controller/systems/kubernetes/fields.h"
#include "experiments/format/experiment/process_target.h"

namespace zq::kubernetes {
namespace {

std::string namespace_path(const std::string& name_space) {
  return name_space.empty() ? "" : "/namespaces/" + percent_encoded(name_space);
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

}  // namespace

std::vector<SelectedPod> parse_selected_pods(const nlohmann::json& pods) {
  const char* const own_name = std::getenv("HOSTNAME");
  std::vector<SelectedPod> all;
  for (const nlohmann::json& item : pods) {
    const auto metadata = [&](std::string_view key) { return text_at(item, {"metadata", key}); };
    const auto node = json_string(item, {"spec", "nodeName"});
    if (!node) continue;
    const auto phase = json_string(item, {"status", "phase"});
    const auto static_uid = json_string(item, {"metadata", "annotations", "kubernetes.io/config.mirror"});
    auto labels = json_texts(item, {"metadata", "labels"});
    all.push_back({.name = metadata("namespace") + "/" + metadata("name"),
                   .uid = static_uid.value_or(metadata("uid")),
                   .node = *node,
                   .runs = phase == "Running",
                   .ends = phase == "Succeeded" || phase == "Failed" || !metadata("deletionTimestamp").empty(),
                   .host_network = json_bool(item, {"spec", "hostNetwork"}).value_or(false),
                   .control_plane = static_uid && labels["tier"] == "control-plane",
                   .is_ours = labels["app.kubernetes.io/name"].starts_with("zonequake") ||
                              (own_name != nullptr && metadata("name") == own_name)});
    for (const nlohmann::json& entry : json_list(item, {"status", "podIPs"})) {
      if (const auto address = IpAddress::parse(text_at(entry, {"ip"}))) all.back().addresses.push_back(*address);
    }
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

Result<SelectedPods> list_selected_pods(const Client& client, const std::vector<PodSelector>& selectors) {
  SelectedPods all;
  for (const PodSelector& selector : selectors) {
    ZQ_TRY(const auto pods,
           client.list(fmt::format("/api/v1{}/pods?labelSelector={}", namespace_path(selector.name_space),
                                   percent_encoded(selector.labels))));
    all[selector] = parse_selected_pods(pods);
  }
  return all;
}

Result<PodReading> read_fault_targets(const Cluster& cluster, const Experiment& experiment, const Site* site) {
  std::vector<PodSelector> selectors;
  std::vector<std::string> namespaces;
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) {
      ZQ_TRY(const SystemPart part, part_of(cluster, fault));
      if (!part.pods.empty()) add_once(selectors, part.pods);
      for (const std::string& name_space : service_namespaces(cluster, fault)) add_once(namespaces, name_space);
    }
  }
  PodReading reading;
  if (selectors.empty() && namespaces.empty()) return reading;
  ZQ_TRY(const Client client, Client::connect(cluster, site));
  ZQ_TRY(reading.pods, list_selected_pods(client, selectors));
  for (const std::string& name_space : namespaces) {
    ZQ_TRY(const auto services, client.list("/api/v1" + namespace_path(name_space) + "/services"));
    ZQ_TRY(const auto slices,
           client.list("/apis/discovery.k8s.io/v1" + namespace_path(name_space) + "/endpointslices"));
    for (const ServicePort& port : parse_service_ports(services, slices)) reading.services.push_back(port);
  }
  return reading;
}

std::optional<double> toleration_of_node_loss(const nlohmann::json& pod) {
  const std::string phase = text_at(pod, {"status", "phase"});
  const bool is_static = json_string(pod, {"metadata", "annotations", "kubernetes.io/config.mirror"}).has_value();
  if (is_static || phase == "Succeeded" || phase == "Failed") return std::nullopt;
  std::optional<double> shortest;
  for (const char* const taint : {fields::kUnreachableTaint, fields::kNotReadyTaint}) {
    const std::optional<double> tolerated = fields::seconds_until_eviction(pod, taint);
    if (tolerated && (!shortest || *tolerated < *shortest)) shortest = std::max(0.0, *tolerated);
  }
  return shortest;
}

std::optional<ShortestToleration> read_shortest_toleration(const Cluster& cluster, const Site* site) {
  std::optional<ShortestToleration> shortest;
  const auto take = [&shortest](const nlohmann::json& pod) {
    const std::optional<double> tolerated = toleration_of_node_loss(pod);
    if (!tolerated || (shortest && shortest->seconds <= *tolerated)) return;
    shortest = ShortestToleration{
        *tolerated,
        fmt::format("the toleration of {}/{}", text_at(pod, {"metadata", "namespace"}), fields::object_name(pod))};
  };
  const auto read_all = [&]() -> Status {
    ZQ_TRY(const Client client, Client::connect(cluster, site));
    return client.for_each("/api/v1/pods", take);
  };
  if (const Status listed = read_all(); !listed)
    return ShortestToleration{0, "the tolerations are unknown: " + listed.error().message};
  return shortest;
}

}  // namespace zq::kubernetes
