#include "controller/platforms/kubernetes/entry_points.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "controller/check/rules.h"
#include "controller/systems/kubernetes/fields.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

// Returns the addresses in the status of an Ingress, a Service or a Gateway.
std::vector<std::string> published_addresses(const json& object) {
  std::vector<std::string> all;
  for (const json& entry : json_list(object, {"status", "loadBalancer", "ingress"}))
    all.push_back(json_string(entry, {"ip"}).value_or(text_at(entry, {"hostname"})));
  for (const json& entry : json_list(object, {"status", "addresses"})) all.push_back(text_at(entry, {"value"}));
  return all;
}

struct Backend {
  std::string host;
  std::optional<std::string> path;  // nothing if a request needs more than a path to get there
  std::string service;
};

// Returns the start of a path that is a prefix, also if it is written as a pattern.
std::optional<std::string> literal_prefix(std::string_view path) {
  for (const std::string_view rest : {"(.*)", ".*", "*", "(/|$)"}) {
    if (path.ends_with(rest)) path.remove_suffix(rest.size());
  }
  if (path.find_first_of("*+?()[]{}|^$\\") != std::string_view::npos) return std::nullopt;
  return escaped_probe_path(std::string{path});
}

std::optional<std::string> path_of_match(const json& match) {
  if (match.contains("headers") || match.contains("queryParams") ||
      json_string(match, {"method"}).value_or("GET") != "GET")
    return std::nullopt;
  return literal_prefix(text_at(match, {"path", "value"}));
}

struct Listener {
  std::string scheme;
  long port = 0;
};

// An ingress class or a Gateway.
struct Frontend {
  std::string name;
  std::vector<std::string> addresses;
  std::vector<Listener> listeners = {};  // those for HTTPS first
};

class EntryFinder {
 public:
  EntryFinder(const Cluster& cluster, const NamespaceListing& listing)
      : cluster_(cluster), listing_(listing), workloads_(find_workloads(listing.objects)) {}

  std::vector<EntryPoint> find(const EntryObjects& objects) && {
    for (const json& ingress : objects.ingresses) add_ingress(ingress);
    for (const json& route : objects.routes) add_route(route, objects);
    for (const json& service : listing_.objects.services) {
      if (text_at(service, {"spec", "type"}) != "LoadBalancer") continue;
      for (const std::string& address : balancers_of(service)) {
        EntryPoint& entry = add("LoadBalancer", service, address, object_name(service));
        if (auto probe = ServiceRoute(cluster_, listing_, service).probe_from_outside(address))
          entry.requests.push_back(std::move(*probe));
      }
    }
    return std::move(found_);
  }

 private:
  // How customers choose among the addresses of nodes is unknown.
  [[nodiscard]] bool is_balancer(const std::string& text) const {
    const auto address = IpAddress::parse(text);
    if (!address) return is_host_name(text) && text != "localhost";
    const auto has_it = [&](const Node& node) { return contains(node.addresses, IpPrefix::host(*address)); };
    return !rules::is_unroutable(*address) && std::ranges::none_of(cluster_.nodes, has_it);
  }

  // Returns one empty address if it has none.
  [[nodiscard]] std::vector<std::string> balancers_of(const json& object) const {
    std::vector<std::string> all = published_addresses(object);
    std::erase_if(all, [this](const std::string& address) { return !is_balancer(address); });
    if (all.empty()) all.emplace_back();
    return all;
  }

  [[nodiscard]] std::string accepted_behind(const std::string& service) const {
    std::string reason;
    for (const PodWorkload& workload : workloads_) {
      if (std::ranges::none_of(workload.services, [&](const json* its) { return object_name(*its) == service; }))
        continue;
      reason = workload.accepted_risk();
      if (reason.empty()) break;
    }
    return reason;
  }

  EntryPoint& add(const char* kind, const json& object, const std::string& address, const std::string& service) {
    EntryPoint entry{.kind = kind,
                     .name = object_name(object),
                     .service = service,
                     .address = address,
                     .accepted = accepted_risk_of(object)};
    if (entry.accepted.empty()) entry.accepted = accepted_behind(service);
    return found_.emplace_back(std::move(entry));
  }

  void add_ingress(const json& ingress) {
    std::vector<Backend> backends;
    for (const json& rule : json_list(ingress, {"spec", "rules"})) {
      for (const json& path : json_list(rule, {"http", "paths"}))
        backends.push_back({text_at(rule, {"host"}), literal_prefix(text_at(path, {"path"})),
                            text_at(path, {"backend", "service", "name"})});
    }
    if (backends.empty())
      backends.push_back({"", "/", text_at(ingress, {"spec", "defaultBackend", "service", "name"})});
    // A cloud's balancer has its certificate in an annotation, so any Ingress may serve TLS.
    add_backends(
        "Ingress", ingress, backends,
        {text_at(ingress, {"spec", "ingressClassName"}), balancers_of(ingress), {{"https", 443}, {"http", 80}}});
  }

  // Returns the object that a reference in `name_space` names, or null.
  static json referred_to(const json& reference, const std::string& name_space, const json& all) {
    const auto found = std::ranges::find_if(all, [&](const json& object) {
      return object_name(object) == text_at(reference, {"name"}) &&
             object_namespace(object) == json_string(reference, {"namespace"}).value_or(name_space);
    });
    return found == all.end() ? json() : *found;
  }

  void add_route(const json& route, const EntryObjects& objects) {
    for (const json& parent : json_list(route, {"spec", "parentRefs"})) {
      const std::string kind = json_string(parent, {"kind"}).value_or("Gateway");
      const bool is_set = kind.ends_with("ListenerSet");
      if (kind != "Gateway" && !is_set) continue;  // a route inside a mesh
      // A ListenerSet adds its listeners to the addresses of a Gateway.
      const json listeners = referred_to(parent, listing_.name, is_set ? objects.listener_sets : objects.gateways);
      const json* const of_set = json_at(listeners, {"spec", "parentRef"});
      const json gateway =
          of_set == nullptr ? listeners : referred_to(*of_set, object_namespace(listeners), objects.gateways);
      std::string host = text_at(first_at(route, {"spec", "hostnames"}), {});
      Frontend front{text_at(of_set == nullptr ? parent : *of_set, {"name"}), balancers_of(gateway)};
      for (const json& listener : json_list(listeners, {"spec", "listeners"})) {
        const std::string scheme = lower_case(text_at(listener, {"protocol"})), name = text_at(listener, {"name"});
        if (!scheme.starts_with("http") || json_string(parent, {"sectionName"}).value_or(name) != name) continue;
        front.listeners.push_back({scheme, static_cast<long>(json_number(listener, {"port"}).value_or(0))});
        if (host.empty()) host = text_at(listener, {"hostname"});
      }
      std::ranges::stable_sort(front.listeners, std::greater(), &Listener::scheme);
      std::vector<Backend> backends;
      for (const json& rule : json_list(route, {"spec", "rules"})) {
        backends.push_back(
            {host, path_of_match(first_at(rule, {"matches"})), text_at(first_at(rule, {"backendRefs"}), {"name"})});
      }
      add_backends("HTTPRoute", route, backends, front);
    }
  }

  void add_backends(const char* kind, const json& object, std::vector<Backend> backends, const Frontend& front) {
    std::ranges::stable_partition(backends, [](const Backend& backend) { return backend.path.has_value(); });
    std::set<std::string> services;
    for (const Backend& backend : backends) {
      if (!services.insert(backend.service).second) continue;
      for (const std::string& address : front.addresses) {
        EntryPoint& entry = add(kind, object, address, backend.service);
        entry.ingress_class = front.name;
        entry.host = backend.host.starts_with('*') ? "zonequake" + backend.host.substr(1) : backend.host;
        if (!backend.path) continue;
        entry.path = *backend.path;
        // A readiness probe does no work, so it goes first if the route leads to it.
        const std::string probe = probe_path_of(backend.service);
        if (probe != entry.path && probe.starts_with(entry.path)) add_requests(entry, probe, front.listeners);
        add_requests(entry, entry.path, front.listeners);
      }
    }
  }

  [[nodiscard]] std::string probe_path_of(const std::string& name) const {
    const json& services = listing_.objects.services;
    const auto service = std::ranges::find(services, name, object_name);
    if (service == services.end()) return "";
    const auto probe = ServiceRoute(cluster_, listing_, *service).probe_from_outside("host");
    return probe && probe->protocol == ServiceSpec::Protocol::kPlain ? parse_http_url(probe->http).path : "";
  }

  static void add_requests(EntryPoint& entry, const std::string& path, const std::vector<Listener>& listeners) {
    for (const Listener& listener : listeners) {
      ServiceSpec& request = entry.requests.emplace_back();
      request.http = fmt::format("{}://{}{}", listener.scheme, join_host_port(entry.address, listener.port), path);
      request.access.tls_verify = listener.scheme != "https";  // it sends no secret
      if (!entry.host.empty()) request.headers["Host"] = entry.host;
    }
  }

  const Cluster& cluster_;
  const NamespaceListing& listing_;
  const std::vector<PodWorkload> workloads_;
  std::vector<EntryPoint> found_;
};

bool is_named_like_controller(const json& service, const std::string& ingress_class) {
  const auto has = [&](const std::string& word) { return object_name(service).find(word) != std::string::npos; };
  if (!ingress_class.empty()) return has(ingress_class);
  return std::ranges::any_of(std::array{"ingress", "traefik", "envoy", "kong"}, has);
}

}  // namespace

std::vector<EntryPoint> find_entry_points(const Cluster& cluster, const NamespaceListing& listing,
                                          const EntryObjects& objects) {
  return EntryFinder(cluster, listing).find(objects);
}

std::vector<const json*> controllers_of(const EntryPoint& entry, const json& services) {
  std::vector<const json*> found;
  for (const json& service : services) {
    const std::string type = text_at(service, {"spec", "type"});
    const bool is_open = type == "LoadBalancer" || type == "NodePort";
    if (entry.address.empty() ? is_open && is_named_like_controller(service, entry.ingress_class)
                              : contains(published_addresses(service), entry.address))
      found.push_back(&service);
  }
  return found;
}

std::set<IpAddress> translated_addresses(const json& services) {
  std::set<IpAddress> all;
  const auto add = [&](const std::string& text) {
    if (const auto address = IpAddress::parse(text)) all.insert(*address);
  };
  for (const json& service : services) {
    for (const json& entry : json_list(service, {"status", "loadBalancer", "ingress"})) {
      if (text_at(entry, {"ipMode"}) != "Proxy") add(text_at(entry, {"ip"}));
    }
    for (const json& address : json_list(service, {"spec", "externalIPs"})) add(text_at(address, {}));
  }
  return all;
}

}  // namespace zq::kubernetes
