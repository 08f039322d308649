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

constexpr std::size_t kMostRoutesOfHost = 4;  // each gets trial requests

// Returns the addresses in the status of an Ingress, a Service or a Gateway.
std::vector<std::string> published_addresses(const json& object) {
  std::vector<std::string> all;
  for (const json& entry : json_list(object, {"status", "loadBalancer", "ingress"}))
    all.push_back(json_string(entry, {"ip"}).value_or(text_at(entry, {"hostname"})));
  for (const json& entry : json_list(object, {"status", "addresses"})) all.push_back(text_at(entry, {"value"}));
  return all;
}

// A path that leads to a Service of the namespace.
struct Backend {
  std::string path, service;
};

struct Listener {
  std::string scheme;
  long port = 0;
};

class EntryFinder {
 public:
  EntryFinder(const Cluster& cluster, const NamespaceListing& listing) : cluster_(cluster), listing_(listing) {}

  std::vector<EntryPoint> find(const EntryObjects& objects) && {
    for (const json& ingress : objects.ingresses) add_ingress(ingress);
    for (const json& route : objects.routes) add_route(route, objects.gateways);
    for (const json& service : listing_.objects.services) {
      if (text_at(service, {"spec", "type"}) != "LoadBalancer") continue;
      EntryPoint& entry = add("LoadBalancer", service, service);
      if (auto probe = ServiceRoute(cluster_, listing_, service).probe_from_outside(entry.address))
        entry.requests.push_back(std::move(*probe));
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

  EntryPoint& add(const char* kind, const json& object, const json& with_address) {
    EntryPoint entry{.kind = kind, .name = object_name(object), .accepted = accepted_risk_of(object)};
    for (const std::string& address : published_addresses(with_address)) {
      if (entry.address.empty() && is_balancer(address)) entry.address = address;
    }
    return found_.emplace_back(std::move(entry));
  }

  void add_ingress(const json& ingress) {
    const auto service_of = [](const json& holder, const char* key) {
      return text_at(holder, {key, "service", "name"});
    };
    std::map<std::string, std::vector<Backend>> by_host;
    for (const json& rule : json_list(ingress, {"spec", "rules"})) {
      for (const json& path : json_list(rule, {"http", "paths"}))
        by_host[text_at(rule, {"host"})].push_back({text_at(path, {"path"}), service_of(path, "backend")});
    }
    if (by_host.empty()) by_host[""] = {{"/", service_of(ingress.value("spec", json()), "defaultBackend")}};
    for (const auto& [host, backends] : by_host) {
      EntryPoint& entry = add("Ingress", ingress, ingress);
      entry.ingress_class = text_at(ingress, {"spec", "ingressClassName"});
      // A cloud's balancer has its certificate in an annotation, so any Ingress may serve TLS.
      add_requests(entry, host, {{"https", 443}, {"http", 80}}, backends);
    }
  }

  void add_route(const json& route, const json& gateways) {
    std::vector<Backend> backends;
    for (const json& rule : json_list(route, {"spec", "rules"})) {
      backends.push_back({text_at(first_at(rule, {"matches"}), {"path", "value"}),
                          text_at(first_at(rule, {"backendRefs"}), {"name"})});
    }
    for (const json& parent : json_list(route, {"spec", "parentRefs"})) {
      if (json_string(parent, {"kind"}).value_or("Gateway") != "Gateway") continue;  // a route inside a mesh
      const auto found = std::ranges::find_if(gateways, [&](const json& gateway) {
        return object_name(gateway) == text_at(parent, {"name"}) &&
               object_namespace(gateway) == json_string(parent, {"namespace"}).value_or(listing_.name);
      });
      const json gateway = found == gateways.end() ? json() : *found;
      std::string host = text_at(first_at(route, {"spec", "hostnames"}), {});
      std::vector<Listener> listeners;
      for (const json& listener : json_list(gateway, {"spec", "listeners"})) {
        const std::string scheme = lower_case(text_at(listener, {"protocol"})), name = text_at(listener, {"name"});
        if (!scheme.starts_with("http") || json_string(parent, {"sectionName"}).value_or(name) != name) continue;
        listeners.push_back({scheme, static_cast<long>(json_number(listener, {"port"}).value_or(0))});
        if (host.empty()) host = text_at(listener, {"hostname"});
      }
      EntryPoint& entry = add("HTTPRoute", route, gateway);
      entry.ingress_class = text_at(parent, {"name"});
      add_requests(entry, host, listeners, backends);
    }
  }

  // A readiness probe does no work, so it goes first if the route leads to it.
  [[nodiscard]] std::vector<std::string> paths_of(std::span<const Backend> backends) const {
    std::vector<std::string> probes, plain;
    for (const Backend& backend : backends.first(std::min(backends.size(), kMostRoutesOfHost))) {
      const std::string prefix = escaped_probe_path(backend.path.substr(0, backend.path.find_first_of("*([^$?")));
      add_once(plain, prefix);
      for (const json& service : listing_.objects.services) {
        if (object_name(service) != backend.service) continue;
        const auto probe = ServiceRoute(cluster_, listing_, service).probe_from_outside("host");
        if (!probe || probe->protocol != ServiceSpec::Protocol::kPlain) continue;
        if (const std::string path = parse_http_url(probe->http).path; path.starts_with(prefix)) add_once(probes, path);
      }
    }
    for (const std::string& path : plain) add_once(probes, path);
    return probes;
  }

  void add_requests(EntryPoint& entry, const std::string& host, const std::vector<Listener>& listeners,
                    const std::vector<Backend>& backends) const {
    entry.host = host.starts_with('*') ? "zonequake" + host.substr(1) : host;
    for (const std::string& path : paths_of(backends)) {
      for (const Listener& listener : listeners) {
        ServiceSpec& request = entry.requests.emplace_back();
        request.http = fmt::format("{}://{}{}", listener.scheme, join_host_port(entry.address, listener.port), path);
        request.access.tls_verify = listener.scheme != "https";  // it sends no secret
        if (!entry.host.empty()) request.headers["Host"] = entry.host;
      }
    }
  }

  const Cluster& cluster_;
  const NamespaceListing& listing_;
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
