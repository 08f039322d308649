#include "controller/platforms/kubernetes/service_requests.h"

#include <algorithm>

#include "agent/base/list.h"
#include "controller/platforms/kubernetes/api/client.h"
#include "controller/run/services/service_clients.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"
#include "experiments/format/cluster/service_parse.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

HostPort server_of_request(const std::string& http, const std::string& tcp) {
  const Url url = parse_http_url(http);
  return split_host_port(tcp).value_or(HostPort{url.host, url.port});
}

// A promotion may empty such a Service, and its endpoints then show whether that was the cause.
bool is_for_replicas(const json& service, const std::vector<const json*>& pods) {
  constexpr std::array kRoles{"replica", "secondary", "slave", "standby"};
  const auto names_role = [&](const auto& label) { return contains(kRoles, label.second); };
  const auto is_behind = [&](const json* pod) { return service_selects(service, object_labels(*pod)); };
  return std::ranges::any_of(json_texts(service, {"spec", "selector"}), names_role) &&
         !std::ranges::all_of(pods, is_behind);
}

const char* describe_obstacle(NoRequests obstacle) {
  if (obstacle == NoRequests::kHeadless) return "is headless; use a Service with a cluster IP";
  if (obstacle == NoRequests::kNotReady) return "has no ready pod; see `kubectl get pods`";
  if (obstacle == NoRequests::kNodeLocal) return "serves only the nodes that have one of its pods; use another Service";
  if (obstacle == NoRequests::kNeedsClientPods)
    return "is behind a NetworkPolicy or a mesh; pass --client-labels or --client-account that it admits";
  return "is closed to the clients by a NetworkPolicy; let it admit pods with a label, and pass that to "
         "--client-labels";
}

}  // namespace

std::vector<std::string> ServiceRequests::apps_behind(const json& service) const {
  std::vector<std::string> names;
  for (const AppSpec& app : cluster_.apps) {
    if (app.name_space == listing_.name && contains(app.services, object_name(service))) names.push_back(app.name);
  }
  return names;
}

Status ServiceRequests::resolve(ServiceSpec& spec) {
  for (StepSpec* const step : spec.all_steps()) ZQ_RETURN_IF_ERROR(resolve(spec, step->http, "", step->cluster_ip));
  return resolve(spec, spec.http, spec.tcp, spec.cluster_ip);
}

Status ServiceRequests::resolve(ServiceSpec& spec, const std::string& http, const std::string& tcp,
                                std::optional<IpAddress>& cluster_ip) {
  const HostPort target = server_of_request(http, tcp);
  for (const json& service : listing_.objects.services) {
    const bool is_meant =
        is_host_of(service, target.host) || (!listing_.is_foreign && target.host == object_name(service));
    if (!is_meant) continue;
    const ServiceRoute route(cluster_, listing_, service);
    if (route.pods().empty() && json_texts(service, {"spec", "selector"}).empty()) continue;  // it leads outside
    const auto refuse = [&](const std::string& why) {
      return fail(ErrorCode::kInput, "cannot send requests to {}{}: Service {}/{} {}", http, tcp, listing_.name,
                  object_name(service), why);
    };
    if (cluster_ip) return refuse("is not the only one of that name; write NAME.NAMESPACE");
    const json& ports = json_list(service, {"spec", "ports"});
    const auto port =
        std::ranges::find_if(ports, [&](const json& entry) { return json_number(entry, {"port"}) == target.port; });
    if (port == ports.end()) return refuse(fmt::format("has no port {}; see `kubectl get services`", target.port));
    // With `from`, the user has chosen nodes that can use it.
    if (const auto obstacle = route.obstacle(*port); obstacle && (spec.from.empty() || !route.cluster_ip()))
      return refuse(describe_obstacle(*obstacle));
    if (!tcp.empty() && spec.store.empty() && route.is_meshed())
      return refuse("is in a mesh, whose proxy accepts every connection; use a URL that sends a request");
    cluster_ip = route.cluster_ip();
    if (listing_.client_pods) spec.client_pods = listing_.client_pods;
    measured_.insert(&service);
    if (spec.apps.empty()) spec.apps = apps_behind(service);
  }
  return {};
}

std::optional<NoRequests> ServiceRequests::add_probes(const AppSpec& app, const std::vector<const json*>& pods) {
  if (std::ranges::none_of(pods, is_pod_ready)) return NoRequests::kNotReady;
  const bool has_port = std::ranges::any_of(lasting_containers(*pods.front()),
                                            [](const json& container) { return container.contains("ports"); });
  NoRequests why = has_port ? NoRequests::kNoService : NoRequests::kNoPort;
  bool is_measured = false;
  for (const json& service : listing_.objects.services) {
    if (!contains(app.services, object_name(service))) continue;
    is_measured |= measures(service);
    // The Service of one member is lost with that member's zone by design.
    if (measures(service) || (ServiceState::parse(service).is_member_address && pods.size() > 1)) continue;
    auto found = ServiceRoute(cluster_, listing_, service).probe_service();
    if (ServiceSpec* const spec = std::get_if<ServiceSpec>(&found)) {
      if (is_for_replicas(service, pods)) continue;
      spec->apps = apps_behind(service);
      add_discovered_service(cluster_, std::move(*spec), object_name(service));
      measured_.insert(&service);
      is_measured = true;
    } else if (std::get<NoRequests>(found) != NoRequests::kNotReady) {  // the app has ready pods elsewhere
      why = std::max(why, std::get<NoRequests>(found));
    }
  }
  // An open Service must not hide that another was not measured.
  if (is_measured && !closes_service(why)) return std::nullopt;
  return why;
}

void add_discovered_service(Cluster& cluster, ServiceSpec service, const std::string& name) {
  std::vector<std::string> taken = names_of(cluster.services);
  for (const SignalSpec& signal : cluster.signals) taken.push_back(signal.name);
  service.name = service_name_for(name, taken);
  service.position = pod_system(cluster)->position;
  cluster.services.push_back(std::move(service));
}

std::vector<HostPort> servers_of(const ServiceSpec& service) {
  std::vector<HostPort> servers{server_of_request(service.http, service.tcp)};
  for (const StepSpec* const step : service.all_steps()) add_once(servers, server_of_request(step->http, ""));
  std::erase(servers, HostPort());
  return servers;
}

bool is_host_of(const json& service, const std::string& host) {
  const std::string qualified = object_name(service) + "." + object_namespace(service);
  return host == qualified || host == qualified + ".svc" || host.starts_with(qualified + ".svc.") ||
         host == json_string(service, {"spec", "clusterIP"});
}

std::vector<NodeQuery> trial_queries(const Cluster& cluster, ServiceSpec service) {
  if (service.protocol == ServiceSpec::Protocol::kGrpcHealth) {  // only a run's clients speak it
    const Url url = parse_http_url(std::exchange(service.http, ""));
    service.tcp = join_host_port(url.host, url.port);
  }
  std::vector<NodeQuery> trials = ServiceClients(cluster, service, nullptr).queries();
  for (NodeQuery& trial : trials) {
    trial.query.set_id(service.name);
    if (!service.access.tls_verify) trial.query.mutable_http()->set_insecure(true);
  }
  return trials;
}

void remove_unanswered(Cluster& cluster, const std::string& service) {
  const auto found = std::ranges::find(cluster.services, service, &ServiceSpec::name);
  for (AppSpec& app : cluster.apps) {
    if (contains(found->apps, app.name)) app.no_requests = NoRequests::kUnanswered;
  }
  cluster.services.erase(found);
}

}  // namespace zq::kubernetes
