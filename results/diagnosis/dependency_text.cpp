#include "results/diagnosis/dependency_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "results/records/enum_names.h"

namespace zq {
namespace {

std::string client_on_map(const DependencyMap& map, const MapDependency& dependency) {
  const MapComponent& client = map.components[dependency.client];
  return client.kind == MapComponent::Kind::kService ? "service " + client.name : client.name;
}

std::string server_on_map(const DependencyMap& map, const MapDependency& dependency) {
  const std::string port = dependency.port == 0 ? "" : fmt::format(" {}", dependency.port);
  return fmt::format("{} ({}{})", map.components[dependency.server].name, to_string(dependency.kind), port);
}

// Returns " in a, b" for one end of the routes, or nothing if that has no zone.
std::string zones_of_routes(const MapDependency& dependency, std::string MapDependency::Route::* end) {
  std::set<std::string> zones;
  for (const auto& [route, crosses] : dependency.routes) zones.insert(route.*end);
  zones.erase("");
  return zones.empty() ? "" : fmt::format(" in {}", fmt::join(zones, ", "));
}

std::vector<std::string> unused_server_zones(const DependencyMap& map, const MapDependency& dependency) {
  const MapComponent& server = map.components[dependency.server];
  std::vector<std::string> zones = names_of(server.nodes);
  // Instances that also serve other ports are another component.
  for (const MapComponent& other : map.components) {
    if (other.name != server.name || !other.ports.contains(dependency.port)) continue;
    for (const auto& [zone, nodes] : other.nodes) add_once(zones, zone);
  }
  std::erase(zones, dependency.only_zone);
  return zones;
}

nlohmann::json map_component_json(const MapComponent& component) {
  constexpr std::size_t kNamedPlaces = 9;
  std::vector<std::string> examples(component.addresses.begin(), component.addresses.end());
  nlohmann::json zones = nlohmann::json::array();
  for (const auto& [zone, nodes] : component.nodes) {
    zones.push_back({{"zone", zone}, {"nodes", nodes.size()}});
    examples.insert(examples.end(), nodes.begin(), nodes.end());
  }
  examples.resize(std::min(examples.size(), kNamedPlaces));
  return {{"kind", enum_name(component.kind)},
          {"name", component.name},
          {"ports", component.ports},
          {"zones", std::move(zones)},
          {"examples", examples}};
}

nlohmann::json map_dependency_json(const DependencyMap& map, const MapDependency& dependency) {
  nlohmann::json routes = nlohmann::json::array();
  for (const auto& [route, crosses] : dependency.routes)
    routes.push_back({{"from", route.first}, {"to", route.second}, {"crosses_fault", crosses}});
  nlohmann::json only_zone;
  if (!dependency.only_zone.empty()) {
    only_zone = {{"zone", dependency.only_zone},
                 {"also_listens_in", unused_server_zones(map, dependency)},
                 {"text", only_zone_line(map, dependency)}};
  }
  return {{"client", dependency.client},
          {"server", dependency.server},
          {"protocol", to_string(dependency.kind)},
          {"port", dependency.port},
          {"routes", std::move(routes)},
          {"dropped", dependency.dropped},
          {"suspect", or_null(dependency.suspect)},
          {"only_zone", std::move(only_zone)}};
}

}  // namespace

std::string dependency_line(const DependencyMap& map, const MapDependency& dependency) {
  const std::string from = zones_of_routes(dependency, &MapDependency::Route::first);
  const std::string to = zones_of_routes(dependency, &MapDependency::Route::second);
  return fmt::format("{}{} -> {}{}", client_on_map(map, dependency), from, server_on_map(map, dependency), to);
}

std::string only_zone_line(const DependencyMap& map, const MapDependency& dependency) {
  const std::vector<std::string> others = unused_server_zones(map, dependency);
  const std::string elsewhere = others.empty() ? "no other zone was seen to have it"
                                               : fmt::format("it also listens in {}", fmt::join(others, ", "));
  return fmt::format("{} uses {} only in zone {}; {}", client_on_map(map, dependency), server_on_map(map, dependency),
                     dependency.only_zone, elsewhere);
}

std::string map_coverage(const DependencyMap& map) {
  std::string text = fmt::format("Connections were sampled on {} of {}. Rare ones may be missing.", map.sampled_nodes,
                                 plural(map.nodes, "node"));
  if (map.missing.empty()) return text;
  const std::string more = map.missing.size() > 1 ? fmt::format(" (and {} more)", map.missing.size() - 1) : "";
  return text + fmt::format(" Samples are incomplete: {}{}.", *map.missing.begin(), more);
}

nlohmann::json dependency_map_json(const DependencyMap& map, std::size_t most) {
  nlohmann::json components = nlohmann::json::array(), dependencies = nlohmann::json::array();
  for (const MapComponent& component : map.components) components.push_back(map_component_json(component));
  for (const MapDependency& dependency : map.dependencies) {
    if (dependencies.size() < most) dependencies.push_back(map_dependency_json(map, dependency));
  }
  const std::size_t omitted = map.dependencies.size() - dependencies.size();
  return {
      {"zones", map.zones},           {"components", std::move(components)}, {"dependencies", std::move(dependencies)},
      {"omitted", omitted},           {"sampled_nodes", map.sampled_nodes},  {"missing", map.missing},
      {"coverage", map_coverage(map)}};
}

}  // namespace zq
