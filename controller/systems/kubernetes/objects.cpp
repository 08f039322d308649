#include "controller/systems/kubernetes/objects.h"

#include "controller/systems/kubernetes/fields.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

std::string url_of(const std::string& scheme, const IpAddress& address, double port) {
  return fmt::format(fmt::runtime(address.is_v4() ? "{}://{}:{}" : "{}://[{}]:{}"), scheme, address.to_string(), port);
}

// Returns the port of a probe's handler, which gives it by number or by name.
std::optional<double> port_of(const json& handler, const json& container) {
  const auto name = json_string(handler, {"port"});
  for (const json& port : json_list(container, {"ports"})) {
    if (name == text_at(port, {"name"})) return json_number(port, {"containerPort"});
  }
  return json_number(handler, {"port"});
}

// The probe's key `host` is ignored, because a pod's owner could aim the agent at any address with it.
bool read_probe(const json& container, std::string_view probe, const IpAddress& address, PodQuery& query) {
  for (const std::string_view kind : {"httpGet", "tcpSocket", "grpc"}) {
    const json* const handler = json_at(container, {probe, kind});
    const auto port = handler == nullptr ? std::nullopt : port_of(*handler, container);
    if (!port) continue;
    query.set_url(url_of("tcp", address, *port));
    if (kind != "httpGet") return true;
    const std::string path = text_at(*handler, {"path"});
    query.set_url(url_of(text_at(*handler, {"scheme"}) == "HTTPS" ? "https" : "http", address, *port) +
                  (path.starts_with('/') ? "" : "/") + path);
    for (const json& header : json_list(*handler, {"httpHeaders"}))
      (*query.mutable_headers())[text_at(header, {"name"})] = text_at(header, {"value"});
    return true;
  }
  return false;
}

std::optional<PodQuery> query_of(const json& container, const IpAddress& address) {
  PodQuery query;
  for (const std::string_view probe : {"readinessProbe", "livenessProbe"}) {
    if (read_probe(container, probe, address, query)) return query;
  }
  for (const json& port : json_list(container, {"ports"})) {
    if (text_at(port, {"protocol"}) != "TCP") continue;
    query.set_url(url_of("tcp", address, json_number(port, {"containerPort"}).value_or(0)));
    return query;
  }
  return std::nullopt;
}

std::vector<PodQuery> queries_of(const json& pod, const IpAddress& address) {
  std::vector<PodQuery> probed, first;
  for (const json& container : json_list(pod, {"spec", "containers"})) {
    const std::optional<PodQuery> query = query_of(container, address);
    if (!query) continue;
    if (first.empty()) first = {*query};
    if (container.contains("readinessProbe") || container.contains("livenessProbe")) probed.push_back(*query);
  }
  return probed.empty() ? first : probed;
}

std::string state_of(const json& pod) {
  const std::string phase = text_at(pod, {"status", "phase"});
  if (phase == "Succeeded" || phase == "Failed") return "ended";
  if (json_string(pod, {"metadata", "deletionTimestamp"})) return "terminating";
  if (phase == "Pending") return "pending";
  return condition_of(pod, "Ready") == "True" ? "running" : "unready";
}

}  // namespace

NodeState NodeState::parse(const json& object) {
  NodeState node;
  node.hosts = {text_at(object, {"metadata", "name"})};
  for (const json& address : json_list(object, {"status", "addresses"})) {
    const std::string type = text_at(address, {"type"});
    if (type == "InternalIP" || type == "Hostname") node.hosts.push_back(text_at(address, {"address"}));
  }
  node.labels = json_texts(object, {"metadata", "labels"});
  node.ready = condition_of(object, "Ready");
  for (const json& taint : json_list(object, {"spec", "taints"})) {
    const std::string key = text_at(taint, {"key"});
    if (key == kUnreachableTaint || key == kNotReadyTaint || key == "node.kubernetes.io/out-of-service")
      node.taint_effects.insert(text_at(taint, {"effect"}));
  }
  return node;
}

LeaseState LeaseState::parse(const json& object) {
  const std::string identity = text_at(object, {"spec", "holderIdentity"});
  return {.holder = identity.substr(0, identity.rfind('_')),
          .duration_s = json_number(object, {"spec", "leaseDurationSeconds"}).value_or(0)};
}

PodState PodState::parse(const json& object) {
  PodState pod;
  pod.uid = text_at(object, {"metadata", "uid"});
  pod.node = text_at(object, {"spec", "nodeName"});
  pod.state = state_of(object);
  pod.unschedulable = pod.state == "pending" && condition_of(object, "PodScheduled") == "False";
  pod.name = text_at(object, {"metadata", "name"});
  // An ended pod still lists its address, which may be another pod's by now.
  const auto address = IpAddress::parse(text_at(object, {"status", "podIP"}));
  pod.has_address = address && pod.state != "ended";
  if (pod.has_address) pod.queries = queries_of(object, *address);
  for (const json& status : json_list(object, {"status", "containerStatuses"}))
    pod.restarts += json_number(status, {"restartCount"}).value_or(0);
  pod.toleration_s = seconds_until_eviction(object, kUnreachableTaint);
  pod.stop_grace_s = json_number(object, {"spec", "terminationGracePeriodSeconds"}).value_or(0);
  return pod;
}

ReplicaSetState ReplicaSetState::parse(const json& object) {
  return {.cannot_create_pods = condition_of(object, "ReplicaFailure") == "True"};
}

EndpointSliceState EndpointSliceState::parse(const json& object) {
  EndpointSliceState slice;
  slice.service = text_at(object, {"metadata", "labels", "kubernetes.io/service-name"});
  for (const json& endpoint : json_list(object, {"endpoints"})) {
    if (json_bool(endpoint, {"conditions", "ready"}) != false)
      slice.ready_pods.insert(text_at(endpoint, {"targetRef", "uid"}));
  }
  return slice;
}

ServiceState ServiceState::parse(const json& object) {
  const auto address = IpAddress::parse(text_at(object, {"spec", "clusterIP"}));
  for (const json& port : json_list(object, {"spec", "ports"})) {
    if (address && text_at(port, {"protocol"}) == "TCP")
      return {.url = url_of("tcp", *address, json_number(port, {"port"}).value_or(0))};
  }
  return {};
}

}  // namespace zq::kubernetes
