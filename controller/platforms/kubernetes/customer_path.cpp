#include "controller/platforms/kubernetes/customer_path.h"

#include <fmt/ranges.h>

#include <cstdlib>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/names.h"
#include "agent/toml/names.h"
#include "controller/inspect/query_once.h"
#include "controller/platforms/declarations.h"
#include "controller/platforms/kubernetes/entry_points.h"
#include "controller/platforms/kubernetes/route_listing.h"
#include "controller/platforms/kubernetes/service_requests.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/fields.h"
#include "experiments/format/cluster/service_parse.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

constexpr Nanos kEntryTrialTimeout = std::chrono::seconds(3);
constexpr std::ptrdiff_t kMostEntryServices = 8;  // they all load one machine

std::vector<IpAddress> addresses_of_host(const std::string& host) {
  if (const auto address = IpAddress::parse(host)) return {*address};
  return is_host_name(host) ? look_up_names({host}, kLookUpTimeout).front().addresses : std::vector<IpAddress>();
}

// A URL of the user that names no Service.
struct OwnUrl {
  std::string host, path;
  std::vector<IpAddress> addresses;
};

// Gives each entry point a service, unless a URL of the user leads through it.
class EntryServices {
 public:
  EntryServices(Cluster& cluster, const std::vector<EntryPoint>& entries, const json& services)
      : cluster_(cluster), entries_(entries), translated_(translated_addresses(services)) {}

  Status add_all() {
    ZQ_RETURN_IF_ERROR(redirect_own_urls());
    for (const EntryPoint& entry : entries_) ZQ_RETURN_IF_ERROR(add_entry(entry));
    return {};
  }

 private:
  // In a pod, the controller is behind kube-proxy too.
  [[nodiscard]] static bool is_in_pod() { return std::getenv("KUBERNETES_SERVICE_HOST") != nullptr; }
  [[nodiscard]] bool is_translated(const std::vector<IpAddress>& addresses) const {
    return std::ranges::find_first_of(addresses, translated_) != addresses.end();
  }

  Status redirect_own_urls() {
    for (ServiceSpec& service : cluster_.services) {
      const std::vector<HostPort> servers = servers_of(service);
      if (service.cluster_ip || service.is_discovered_entry || servers.empty()) continue;
      const std::string& host = servers.front().host;
      const std::vector<IpAddress> addresses = addresses_of_host(host);
      own_urls_.push_back({host, service.http.empty() ? "/" : parse_http_url(service.http).path, addresses});
      if (!is_translated(addresses)) continue;
      ZQ_RETURN_IF_ERROR(declare_balancer(host, addresses, cluster_));
      const bool needs_node =
          std::ranges::any_of(service.all_steps(), [](const StepSpec* step) { return step->cluster_ip.has_value(); });
      if (service.from.empty() && !needs_node && !is_in_pod()) service.from_controller = true;
    }
    return {};
  }

  void leave_out(const EntryPoint& entry, const std::string& why) {
    cluster_.not_judged[entry.title() + (entry.service == entry.name ? "" : " to " + entry.service)] = why;
  }

  // Returns whether the URL leads through the entry point, and through none with a longer path.
  [[nodiscard]] bool takes(const OwnUrl& url, const EntryPoint& entry, const std::vector<IpAddress>& addresses) const {
    const bool has_address = std::ranges::find_first_of(url.addresses, addresses) != url.addresses.end();
    const auto is_closer = [&](const EntryPoint& other) {
      return other.host == entry.host && other.path.size() > entry.path.size() && url.path.starts_with(other.path);
    };
    if (entry.requests.empty() && entry.kind != "LoadBalancer") return false;
    return (entry.host.empty() ? has_address : url.host == entry.host) && url.path.starts_with(entry.path) &&
           std::ranges::none_of(entries_, is_closer);
  }

  Status add_entry(const EntryPoint& entry) {
    if (!entry.accepted.empty()) {
      leave_out(entry, "accepted: " + entry.accepted);
      return {};
    }
    const std::vector<IpAddress> addresses = addresses_of_host(entry.address);
    if (!addresses.empty()) ZQ_RETURN_IF_ERROR(declare_balancer(entry.address, addresses, cluster_));
    if (std::ranges::any_of(own_urls_, [&](const OwnUrl& url) { return takes(url, entry, addresses); })) return {};
    Result<ServiceSpec> service = choose_request(entry, addresses);
    if (!service) {
      leave_out(entry, service.error().message);
      return {};
    }
    add_discovered_service(cluster_, std::move(*service),
                           lower_case(entry.kind) + "-" + entry.name + (entry.path == "/" ? "" : entry.path));
    return {};
  }

  // The error says why there is none.
  [[nodiscard]] Result<ServiceSpec> choose_request(const EntryPoint& entry,
                                                   const std::vector<IpAddress>& addresses) const {
    const auto none = [](const std::string& why) { return fail(ErrorCode::kUnavailable, "{}", why); };
    if (entry.address.empty()) return none("it shows no load balancer; pass its URL");
    if (addresses.empty()) return none("this machine cannot resolve " + entry.address);
    if (is_in_pod() && is_translated(addresses)) return none("only a client outside the cluster can test it");
    if (entry.requests.empty()) return none("no request is known to lead there; pass its URL");
    if (std::ranges::count(cluster_.services, true, &ServiceSpec::is_discovered_entry) == kMostEntryServices)
      return none("there are too many entry points; pass its URL");
    std::string failure;
    std::set<HostPort> silent;
    for (ServiceSpec request : entry.requests) {
      request.from_controller = request.is_discovered_entry = true;
      request.is_probe = false;
      request.rate.reset();
      if (silent.contains(servers_of(request).front())) continue;
      const Result<unsigned> status = try_request(request);
      // A balancer or a controller may redirect and reject by itself, also while the Service is down.
      if (status && *status < 300) return request;
      if (!status) silent.insert(servers_of(request).front());
      if (status || failure.empty()) failure = status ? fmt::format("status {}", *status) : status.error().message;
    }
    return none(fmt::format("{} does not serve this machine: {}; pass a URL that works", entry.address, failure));
  }

  // Returns the HTTP status, or 0 for a connection.
  [[nodiscard]] Result<unsigned> try_request(ServiceSpec request) const {
    request.timeout = kEntryTrialTimeout;
    request.is_probe = true;  // so that it follows no redirect
    const auto answer = query_from_controller(trial_queries(cluster_, request)).front();
    if (!answer) return std::unexpected(answer.error());
    if (answer->outcome() == zonequake::Observation::ANSWER) return static_cast<unsigned>(answer->status());
    return fail(ErrorCode::kUnavailable, "{}", to_plain_text(answer->error()));
  }

  Cluster& cluster_;
  const std::vector<EntryPoint>& entries_;
  const std::set<IpAddress> translated_;
  std::vector<OwnUrl> own_urls_;
};

void add_shared_app(const Client& client, const json& service, Cluster& cluster) {
  const SystemSpec& system = *pod_system(cluster);
  std::vector<std::string> labels;
  for (const auto& [key, value] : json_texts(service, {"spec", "selector"})) labels.push_back(key + "=" + value);
  AppSpec app;
  app.name_space = object_namespace(service);
  app.selector = fmt::to_string(fmt::join(labels, ","));
  const auto is_same = [&](const AppSpec& other) {
    return other.name_space == app.name_space && other.selector == app.selector;
  };
  if (labels.empty() || contains(system.namespaces, app.name_space) || std::ranges::any_of(cluster.apps, is_same))
    return;
  const Result<json> pods = client.list(collection_path("v1", app.name_space, "pods?" + pods_query(app)));
  if (!pods || pods->empty() ||
      !client.may("watch", "discovery.k8s.io", "endpointslices", app.name_space).value_or(false)) {
    cluster.not_judged[fmt::format("Service {}/{}", app.name_space, object_name(service))] =
        pods && pods->empty() ? "it has no pods" : "add its namespace to the chart's value appNamespaces";
    return;
  }
  const AppOwner first = owner_of(pods->front());
  if (std::ranges::all_of(*pods, [&](const json& pod) { return owner_of(pod) == first; })) app.owner = first;
  const std::string name = app.owner.name.empty() ? object_name(service) : app.owner.name;
  app.name = unused_name(plain_name(name, NameRule::kPlain), NameRule::kPlain, names_of(cluster.apps));
  app.system = system.name;
  app.position = system.position;
  app.is_shared = app.is_never_replaced = true;
  cluster.apps.push_back(std::move(app));
}

void add_cluster_dns(const Client& client, const Result<json>& all_services, Cluster& cluster) {
  const Result<json> services =
      all_services ? all_services : client.list(collection_path("v1", "kube-system", "services"));
  if (!services) cluster.not_judged["the cluster's DNS"] = "you may not list the Services of kube-system";
  for (const json& service : services.value_or(json())) {
    if (is_cluster_dns(service)) add_shared_app(client, service, cluster);
  }
}

}  // namespace

Status add_customer_path(const Client& client, const NamespaceListing& listing, const Result<json>& services,
                         Cluster& cluster) {
  const json& known = services ? *services : listing.objects.services;
  const EntryObjects objects = list_entry_objects(client, listing.name, cluster.not_judged);
  const auto entries = find_entry_points(cluster, listing, objects);
  for (const json& route : objects.routes) {
    const std::string title = "HTTPRoute " + object_name(route);
    if (!std::ranges::contains(entries, title, &EntryPoint::title))
      cluster.not_judged[title] = "no rule of it leads from a Gateway; pass a URL that takes it";
  }
  ZQ_RETURN_IF_ERROR(EntryServices(cluster, entries, known).add_all());
  for (const EntryPoint& entry : entries) {
    if (!entry.accepted.empty() || entry.kind == "LoadBalancer") continue;
    const std::string title = "the controller of " + entry.title();
    const auto controllers = controllers_of(entry, known);
    if (controllers.size() == 1) {
      add_shared_app(client, *controllers.front(), cluster);
    } else if (!services) {
      cluster.not_judged[title] = "you may not list the Services of all namespaces";
    } else if (entry.address.empty() || !controllers.empty()) {
      cluster.not_judged[title] = "no one Service shows which it is";
    }
  }
  add_cluster_dns(client, services, cluster);
  return {};
}

}  // namespace zq::kubernetes
