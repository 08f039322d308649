#include "controller/platforms/kubernetes/probe_requests.h"

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/inline_secrets.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

// New connections a second, of all clients together; HTTP adds as many requests on kept-alive ones. If one pod of three
// is lost, the surviving zones then miss the last 2 s of the outage with a probability of (2/3)^21 = 0.02 %.
constexpr double kProbeConnectionRate = 16;
// The requests of the last timeout of a fault are not judged, and a fault may be measured for only 15 s.
constexpr double kLongestProbeSeconds = 10;

bool is_tcp_port(const json& port) { return json_string(port, {"protocol"}).value_or("TCP") == "TCP"; }

// Returns the port that `holder[key]` gives by number or by name; 0 if the pod has none of that name.
double pod_port(const json& pod, const json& holder, std::string_view key) {
  const auto name = json_string(holder, {key});
  for (const json& container : lasting_containers(pod)) {
    for (const json& port : json_list(container, {"ports"})) {
      if (name == text_at(port, {"name"})) return json_number(port, {"containerPort"}).value_or(0);
    }
  }
  return json_number(holder, {key}).value_or(0);
}

// The parts of a readiness probe that decide what it sends.
struct ExposedProbe {
  std::string kind;  // empty if there is no such probe
  json handler = {};
  double timeout_s = 1;
};

// Istio points each probe at its proxy, and tells that about the original in a variable.
constexpr std::string_view kRewrittenPath = "/app-health/";

json original_probe(const json& pod, const json& container) {
  const std::string path = text_at(container, {"readinessProbe", "httpGet", "path"});
  for (const json& other : path.starts_with(kRewrittenPath) ? lasting_containers(pod) : std::vector<json>()) {
    for (const json& variable : json_list(other, {"env"})) {
      if (text_at(variable, {"name"}) != "ISTIO_KUBE_APP_PROBERS") continue;
      const json originals = parse_json(text_at(variable, {"value"}));
      if (const json* const original = json_at(originals, {path})) return *original;
    }
  }
  return container.value("readinessProbe", json());
}

bool has_mesh_proxy(const json* pod) {
  return text_at(*pod, {"metadata", "annotations", "ambient.istio.io/redirection"}) == "enabled" ||
         std::ranges::any_of(lasting_containers(*pod), [](const json& container) {
           const std::string name = text_at(container, {"name"});
           return name == "istio-proxy" || name == "linkerd-proxy" ||
                  text_at(container, {"readinessProbe", "httpGet", "path"}).starts_with(kRewrittenPath);
         });
}

// Returns the pod's readiness probe at the target of a Service's port.
ExposedProbe exposed_probe(const json& pod, const json& port) {
  const double target = is_tcp_port(port) ? pod_port(pod, port, "targetPort") : 0;
  for (const json& container : lasting_containers(pod)) {
    const json original = original_probe(pod, container);
    for (const char* const kind : {"httpGet", "grpc", "tcpSocket"}) {
      const json* const handler = json_at(original, {kind});
      // With `host`, the kubelet probes another address than the Service's endpoint.
      if (handler == nullptr || handler->contains("host")) continue;
      if (target == 0 || pod_port(pod, *handler, "port") != target) continue;
      ExposedProbe probe{kind, *handler, json_number(container, {"readinessProbe", "timeoutSeconds"}).value_or(1)};
      probe.handler.erase("port");
      return probe;
    }
  }
  return {};
}

NoRequests why_no_probe_is_exposed(const json& pod) {
  NoRequests why = NoRequests::kNoProbe;
  for (const json& container : lasting_containers(pod)) {
    if (json_at(container, {"readinessProbe", "exec"}) != nullptr) return NoRequests::kExecProbe;
    if (container.contains("readinessProbe")) why = NoRequests::kPortNotExposed;
  }
  return why;
}

ServiceSpec request_of_probe(const ExposedProbe& probe, const std::string& server) {
  ServiceSpec service;
  service.is_probe = true;
  service.timeout = from_seconds(std::min(probe.timeout_s, kLongestProbeSeconds));
  service.rate = 2 * kProbeConnectionRate;
  if (probe.kind == "tcpSocket") {
    service.tcp = server;
    service.rate = kProbeConnectionRate;
  } else if (probe.kind == "grpc") {
    service.protocol = ServiceSpec::Protocol::kGrpcHealth;
    service.http = "http://" + server + escaped_probe_path(text_at(probe.handler, {"service"}));
  } else {
    const bool uses_tls = text_at(probe.handler, {"scheme"}) == "HTTPS";
    service.http = (uses_tls ? "https://" : "http://") + server + escaped_probe_path(text_at(probe.handler, {"path"}));
    service.access.tls_verify = !uses_tls;  // like the kubelet
    for (const json& header : json_list(probe.handler, {"httpHeaders"}))
      service.headers[text_at(header, {"name"})] = text_at(header, {"value"});
  }
  return service;
}

// The results store the URL. A run resolves a header such as "file:/PATH", so a pod's owner could read the controller's
// files with it.
bool involves_secret(const ServiceSpec& service) {
  return !find_inline_secrets(service.http).empty() || std::ranges::any_of(service.headers, [](const auto& header) {
    return !secret_reference_in(header.second).empty() || is_secret_reference(header.second) ||
           !find_inline_secrets(header.first + ": " + header.second).empty();
  });
}

bool rule_opens_port(const json& rule, const json& pod, double target) {
  const json& ports = json_list(rule, {"ports"});
  return ports.empty() || std::ranges::any_of(ports, [&](const json& port) {
           const double first = pod_port(pod, port, "port");
           const bool is_within = first <= target && target <= json_number(port, {"endPort"}).value_or(first);
           return is_tcp_port(port) && (is_within || !port.contains("port"));
         });
}

struct PolicyDirection {
  const char *type, *rules, *peers;
};
constexpr PolicyDirection kIntoPod{"Ingress", "ingress", "from"}, kOutOfPod{"Egress", "egress", "to"};

// A pod that any policy selects has only the connections that some rule of those policies allows. Returns the peers
// of the rules for a port of `server`, or nothing if every peer is allowed.
std::optional<json> allowed_peers(const json& policies, const PolicyDirection& direction, const LabelMap& selected,
                                  const json& server, const json& port) {
  std::optional<json> peers;
  for (const json& policy : policies) {
    const json& types = json_list(policy, {"spec", "policyTypes"});
    const bool applies = types.empty() ? &direction == &kIntoPod : contains(types, json(direction.type));
    if (!applies || !selects(json_at(policy, {"spec", "podSelector"}), selected)) continue;
    if (!peers) peers = json::array();
    for (const json& rule : json_list(policy, {"spec", direction.rules})) {
      if (!rule_opens_port(rule, server, pod_port(server, port, "targetPort"))) continue;
      if (json_list(rule, {direction.peers}).empty()) return std::nullopt;
      for (const json& peer : json_list(rule, {direction.peers})) peers->push_back(peer);
    }
  }
  return peers;
}

}  // namespace

bool leads_to_pod(const NamespaceListing& listing, const json& service, const json& pod) {
  if (!json_texts(service, {"spec", "selector"}).empty()) return service_selects(service, object_labels(pod));
  return std::ranges::any_of(listing.slices, [&](const json& object) {
    EndpointSliceState slice = EndpointSliceState::parse(object);
    slice.ready_pods.erase("");  // any other endpoint
    return slice.service == object_name(service) && slice.ready_pods.contains(text_at(pod, {"metadata", "uid"}));
  });
}

// The kubelet escapes these too. Braces would also be read as placeholders.
std::string escaped_probe_path(const std::string& path) {
  std::string escaped = path.starts_with('/') ? "" : "/";
  for (const char letter : path) {
    const std::string text(1, letter);
    escaped += letter <= ' ' || letter >= '{' ? percent_encoded(text) : text;
  }
  return escaped;
}

ServiceRoute::ServiceRoute(const Cluster& cluster, const NamespaceListing& listing, const json& service)
    : listing_(listing), service_(service) {
  for (const json& pod : listing.objects.pods) {
    if (is_live(pod) && leads_to_pod(listing, service, pod)) pods_.push_back(&pod);
  }
  // Any of them may get a client, as nodes come and go between the runs.
  for (const Node& node : cluster.nodes) {
    if (node.has_agent() && node.has_role("agent")) clients_.push_back(&node);
  }
}

std::optional<IpAddress> ServiceRoute::cluster_ip() const {
  if (const auto address = IpAddress::parse(text_at(service_, {"spec", "clusterIP"}))) return *address;
  return std::nullopt;
}

std::optional<NoRequests> ServiceRoute::obstacle(const json& port) const {
  if (!cluster_ip()) return NoRequests::kHeadless;
  if (std::ranges::none_of(pods_, is_pod_ready)) return NoRequests::kNotReady;
  if (text_at(service_, {"spec", "internalTrafficPolicy"}) == "Local" && !has_pod_on_each_client())
    return NoRequests::kNodeLocal;
  const auto admits_pod = [&](const LabelMap* labels) {
    return admits(port, [&](const json& peers) { return covers_pod(peers, labels); });
  };
  const auto& pods = listing_.client_pods;
  const bool clients_get_in = pods ? admits_pod(&pods->labels) && lets_out(port, pods->labels)
                                   : !is_meshed() && admits(port, std::bind_front(&ServiceRoute::covers_nodes, this));
  if (clients_get_in) return std::nullopt;
  return admits_pod(nullptr) ? NoRequests::kNeedsClientPods : NoRequests::kNetworkPolicy;
}

bool ServiceRoute::is_meshed() const { return std::ranges::any_of(pods_, has_mesh_proxy); }

std::variant<ServiceSpec, NoRequests> ServiceRoute::probe_service() const {
  if (pods_.empty()) return NoRequests::kNotReady;
  NoRequests why = why_no_probe_is_exposed(*pods_.front());
  // The mesh may have moved the probe in a way that we cannot read.
  if (why == NoRequests::kPortNotExposed && is_meshed() && !listing_.client_pods) why = NoRequests::kNeedsClientPods;
  for (const json& port : json_list(service_, {"spec", "ports"})) {
    std::vector<ExposedProbe> probes;
    probes.reserve(pods_.size());
    for (const json* pod : pods_) probes.push_back(exposed_probe(*pod, port));
    const ExposedProbe& probe = *std::ranges::max_element(probes, {}, &ExposedProbe::timeout_s);
    const auto is_same = [&](const ExposedProbe& other) {
      return other.kind == probe.kind && other.handler == probe.handler;
    };
    if (!std::ranges::all_of(probes, is_same)) {
      why = NoRequests::kMixedProbes;
    } else if (probe.kind == "tcpSocket" && is_meshed()) {
      why = NoRequests::kMeshedTcp;
    } else if (!probe.kind.empty()) {
      ServiceSpec service = request_of_probe(probe, fmt::format("{}.{}.svc:{:g}", object_name(service_), listing_.name,
                                                                json_number(port, {"port"}).value_or(0)));
      service.cluster_ip = cluster_ip();
      service.client_pods = listing_.client_pods;
      const std::optional<NoRequests> blocked = obstacle(port);
      if (!blocked && !involves_secret(service)) return service;
      why = blocked.value_or(NoRequests::kProbeSecret);
    }
  }
  return why;
}

std::optional<ServiceSpec> ServiceRoute::probe_from_outside(const std::string& host) const {
  for (const json& port : pods_.empty() ? json() : json_list(service_, {"spec", "ports"})) {
    const ExposedProbe probe = exposed_probe(*pods_.front(), port);
    ServiceSpec service =
        request_of_probe(probe, join_host_port(host, static_cast<long>(json_number(port, {"port"}).value_or(0))));
    if (!probe.kind.empty() && !involves_secret(service)) return service;
  }
  return std::nullopt;
}

bool ServiceRoute::has_pod_on_each_client() const {
  std::set<std::string> nodes;
  for (const json* pod : pods_) {
    if (is_pod_ready(pod)) nodes.insert(text_at(*pod, {"spec", "nodeName"}));
  }
  return std::ranges::all_of(clients_, [&](const Node* node) { return nodes.contains(node->name); });
}

bool ServiceRoute::admits(const json& port, const PeerTest& covers_client) const {
  return std::ranges::all_of(pods_, [&](const json* pod) {
    const std::optional<json> peers = allowed_peers(listing_.policies, kIntoPod, object_labels(*pod), *pod, port);
    return !peers || covers_client(*peers);
  });
}

bool ServiceRoute::lets_out(const json& port, const LabelMap& client) const {
  return std::ranges::all_of(pods_, [&](const json* pod) {
    const std::optional<json> peers = allowed_peers(listing_.policies, kOutOfPod, client, *pod, port);
    const LabelMap labels = object_labels(*pod);
    return !peers || covers_pod(*peers, &labels);
  });
}

// Whether an ipBlock matches pods depends on the network plugin.
bool ServiceRoute::covers_pod(const json& peers, const LabelMap* labels) const {
  return std::ranges::any_of(peers, [&](const json& peer) {
    const json* const of_namespace = json_at(peer, {"namespaceSelector"});
    const json* const of_pod = json_at(peer, {"podSelector"});
    return !peer.contains("ipBlock") && (of_namespace == nullptr || selects(of_namespace, listing_.labels)) &&
           (of_pod == nullptr || labels == nullptr || selects(of_pod, *labels));
  });
}

// No selector of pods or namespaces matches a node.
bool ServiceRoute::covers_nodes(const json& peers) const {
  const std::optional<IpAddress> target = cluster_ip();
  return std::ranges::all_of(clients_, [&](const Node* node) {
    const std::optional<IpAddress> source = node->host(target && target->is_v4());
    const auto is_in = [&](const json& cidr) {
      const auto prefix = IpPrefix::parse(text_at(cidr, {}));
      return source && prefix && prefix->contains(*source);
    };
    return std::ranges::any_of(peers, [&](const json& peer) {
      return is_in(json(text_at(peer, {"ipBlock", "cidr"}))) &&
             std::ranges::none_of(json_list(peer, {"ipBlock", "except"}), is_in);
    });
  });
}

}  // namespace zq::kubernetes
