#include "controller/systems/kubernetes/objects.h"

#include "controller/systems/common/canary_scheduler.h"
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

// The probe's key `host` is ignored, because a pod's owner could aim the agent at any address with it. Other ports are
// left alone: MySQL, for one, blocks a host that keeps connecting without logging in.
std::optional<std::string> probed_url(const json& container, const IpAddress& address, bool is_canary) {
  for (const std::string_view probe : {"readinessProbe", "livenessProbe"}) {
    for (const std::string_view kind : {"httpGet", "tcpSocket", "grpc"}) {
      const json* const handler = json_at(container, {probe, kind});
      const auto port = handler == nullptr ? std::nullopt : port_of(*handler, container);
      if (port) return is_canary ? url_of("http", address, *port) + "/healthz" : url_of("tcp", address, *port);
    }
  }
  return std::nullopt;
}

std::vector<PodQuery> queries_of(const json& pod, const IpAddress& address) {
  const bool is_canary = text_at(pod, {"metadata", "labels", kCanaryLabel}) == kCanaryLabelValue;
  std::vector<PodQuery> queries;
  for (const json& container : lasting_containers(pod)) {
    if (const auto url = probed_url(container, address, is_canary)) queries.emplace_back().set_url(*url);
  }
  return queries;
}

double sidecar_restarts(const json& pod) {
  double restarts = 0;
  for (const json& status : json_list(pod, {"status", "initContainerStatuses"})) {
    for (const json& container : lasting_containers(pod)) {
      if (text_at(container, {"name"}) == text_at(status, {"name"}))
        restarts += json_number(status, {"restartCount"}).value_or(0);
    }
  }
  return restarts;
}

// Returns whether a name has the last part of a pod's name as a word, as "kafka-0-external" has that of "kafka-0".
bool has_ordinal_of(const std::string& name, const std::string& pod) {
  return (name + "-").find("-" + pod.substr(pod.rfind('-') + 1) + "-") != std::string::npos;
}

std::string state_of(const json& pod) {
  if (has_pod_ended(pod)) return "ended";
  if (json_string(pod, {"metadata", "deletionTimestamp"})) return "terminating";
  if (text_at(pod, {"status", "phase"}) == "Pending") return "pending";
  return is_pod_ready(&pod) ? "running" : "unready";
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
  return {.name = object_name(object),
          .holder = identity.substr(0, identity.rfind('_')),
          .duration_s = json_number(object, {"spec", "leaseDurationSeconds"}).value_or(0)};
}

PodState PodState::parse(const json& object) {
  PodState pod;
  pod.uid = text_at(object, {"metadata", "uid"});
  pod.node = text_at(object, {"spec", "nodeName"});
  pod.owner = owner_of(object);
  pod.labels = object_labels(object);
  pod.state = state_of(object);
  pod.unschedulable = pod.state == "pending" && condition_of(object, "PodScheduled") == "False";
  pod.name = text_at(object, {"metadata", "name"});
  // An ended pod still lists its address, which may be another pod's by now.
  const auto address = IpAddress::parse(text_at(object, {"status", "podIP"}));
  pod.has_address = address && pod.state != "ended";
  if (pod.has_address) pod.queries = queries_of(object, *address);
  pod.runs = pod.state != "pending" && pod.state != "ended";
  for (const json& status : json_list(object, {"status", "containerStatuses"})) {
    pod.restarts += json_number(status, {"restartCount"}).value_or(0);
    const bool runs = json_at(status, {"state", "running"}) != nullptr;
    pod.runs = pod.runs && runs;
    pod.is_starting |= runs && json_bool(status, {"started"}) == false;
  }
  pod.restarts += sidecar_restarts(object);
  pod.is_starting = pod.is_starting && pod.restarts == 0 && pod.state == "unready";
  pod.toleration_s = seconds_until_eviction(object, kUnreachableTaint);
  pod.stop_grace_s = json_number(object, {"spec", "terminationGracePeriodSeconds"}).value_or(0);
  return pod;
}

ControllerState ControllerState::parse(const json& object) {
  return {.owner = owner_of(object),
          .labels = object_labels(object),
          .desired = desired_pods(object),
          .cannot_create_pods = condition_of(object, "ReplicaFailure") == "True"};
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
  ServiceState service;
  // These labels are those of StatefulSets, Strimzi and CloudNativePG.
  for (const auto& [key, value] : json_texts(object, {"spec", "selector"})) {
    if (!key.ends_with("/pod-name") && !key.ends_with("/pod-index") && !key.ends_with("/instanceName")) continue;
    service.is_member_address = has_ordinal_of(object_name(object), value);
    service.is_pinned = !service.is_member_address;
  }
  const auto address = IpAddress::parse(text_at(object, {"spec", "clusterIP"}));
  for (const json& port : json_list(object, {"spec", "ports"})) {
    if (address && service.url.empty() && text_at(port, {"protocol"}) == "TCP")
      service.url = url_of("tcp", *address, json_number(port, {"port"}).value_or(0));
  }
  return service;
}

}  // namespace zq::kubernetes
