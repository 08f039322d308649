#include "controller/platforms/kubernetes/route_listing.h"

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/fields.h"

namespace zq::kubernetes {
namespace {

using nlohmann::json;

struct RouteKind {
  std::string_view group, kind;
};

// The chart's role may list each of them.
constexpr auto kRoutesWithoutRequests = std::to_array<RouteKind>({{"gateway.networking.k8s.io", "GRPCRoute"},
                                                                  {"gateway.networking.k8s.io", "TLSRoute"},
                                                                  {"gateway.networking.k8s.io", "TCPRoute"},
                                                                  {"gateway.networking.k8s.io", "UDPRoute"},
                                                                  {"networking.istio.io", "VirtualService"},
                                                                  {"projectcontour.io", "HTTPProxy"},
                                                                  {"route.openshift.io", "Route"},
                                                                  {"traefik.io", "IngressRoute"},
                                                                  {"traefik.io", "IngressRouteTCP"},
                                                                  {"traefik.io", "IngressRouteUDP"}});

// Asks which kinds the API has, since it forbids a list of an unknown kind like any other.
class ServedKinds {
 public:
  ServedKinds(const Client& client, std::map<std::string, std::string>& not_judged)
      : client_(client), not_judged_(not_judged), groups_(discover("/apis", "any route other than an Ingress")) {}

  // Returns the path of the kind's objects in a namespace, or nothing.
  std::optional<std::string> path_of(RouteKind wanted, const std::string& name_space) {
    for (const json& group : json_list(groups_, {"groups"})) {
      if (text_at(group, {"name"}) != wanted.group) continue;
      for (const json& entry : json_list(group, {"versions"})) {
        const std::string version = text_at(entry, {"groupVersion"});
        if (!resources_.contains(version))
          resources_[version] = discover("/apis/" + version, "any route of " + version);
        for (const json& resource : json_list(resources_[version], {"resources"})) {
          const std::string name = text_at(resource, {"name"});
          if (text_at(resource, {"kind"}) == wanted.kind && !name.contains('/'))
            return collection_path(version, name_space, name);
        }
      }
    }
    return std::nullopt;
  }

  // Returns the object that a reference in `name_space` names, or null. By default it is a Gateway.
  json parent(const json& reference, const std::string& name_space) {
    const std::string group = json_string(reference, {"group"}).value_or("gateway.networking.k8s.io");
    const std::string kind = json_string(reference, {"kind"}).value_or("Gateway");
    const auto path = path_of({group, kind}, json_string(reference, {"namespace"}).value_or(name_space));
    return path ? client_.get(*path + "/" + percent_encoded(text_at(reference, {"name"}))).value_or(json()) : json();
  }

 private:
  // Without an answer, routes of these kinds may exist and get no request.
  [[nodiscard]] json discover(const std::string& path, const std::string& subject) const {
    const Result<json> found = client_.get(path);
    if (!found && found.error().code != ErrorCode::kNotFound) not_judged_[subject] = found.error().message;
    return found.value_or(json());
  }

  const Client& client_;
  std::map<std::string, std::string>& not_judged_;
  const json groups_;
  std::map<std::string, json> resources_;  // by group and version
};

}  // namespace

EntryObjects list_entry_objects(const Client& client, const std::string& name_space,
                                std::map<std::string, std::string>& not_judged) {
  ServedKinds kinds(client, not_judged);
  const auto list = [&](const std::optional<std::string>& path) {
    const Result<json> items = path ? client.list(*path) : json();
    if (!items && items.error().code != ErrorCode::kNotFound)
      not_judged["any " + path->substr(path->rfind('/') + 1)] = items.error().message;
    return items.value_or(json());
  };
  EntryObjects objects{list(collection_path("networking.k8s.io/v1", name_space, "ingresses")),
                       list(kinds.path_of({"gateway.networking.k8s.io", "HTTPRoute"}, name_space))};
  for (const json& route : objects.routes) {
    for (const json& reference : json_list(route, {"spec", "parentRefs"})) {
      const json parent = kinds.parent(reference, name_space);
      const json* const of_set = json_at(parent, {"spec", "parentRef"});
      if (of_set != nullptr) objects.listener_sets.push_back(parent);
      objects.gateways.push_back(of_set == nullptr ? parent : kinds.parent(*of_set, fields::object_namespace(parent)));
    }
  }
  for (const RouteKind& kind : kRoutesWithoutRequests) {
    for (const json& route : list(kinds.path_of(kind, name_space))) {
      not_judged[fmt::format("{} {}", kind.kind, fields::object_name(route))] =
          "zonequake makes no request of its own for that kind; pass a URL that takes it";
    }
  }
  return objects;
}

}  // namespace zq::kubernetes
