#include "controller/systems/common/placement.h"

#include <algorithm>

#include "controller/systems/common/endpoint.h"

namespace zq {

bool SystemNode::has_role(std::string_view role) const {
  return std::find(roles.begin(), roles.end(), role) != roles.end();
}

std::vector<SystemNode> system_nodes(const Cluster& cluster, const SystemSpec& system) {
  const auto nodes = system.nodes.resolve(cluster, {}, nullptr);
  std::vector<SystemNode> places;
  if (!nodes) return places;
  for (const NodeId id : *nodes) {
    const Node& node = cluster.nodes.at(id);
    SystemNode place{id, node.name, node.zone, node.roles, {}, {}};
    for (const IpPrefix& prefix : node.addresses) {
      if (prefix.is_host()) place.addresses.push_back(prefix.address());
    }
    places.push_back(std::move(place));
  }
  return places;
}

Result<std::vector<SystemNode>> nodes_with_endpoints(const Cluster& cluster, const SystemSpec& system) {
  ZQ_RETURN_IF_ERROR(system.nodes.resolve(cluster, {}, nullptr));
  std::vector<SystemNode> places = system_nodes(cluster, system);
  for (SystemNode& place : places) {
    ZQ_TRY(place.endpoint, expand_endpoint(system, cluster.nodes.at(place.id)));
  }
  if (places.empty()) {
    return fail(ErrorCode::kInput, "{}: system '{}' has no nodes: the selector '{}' matches none",
                system.position.to_string(), system.name, system.nodes.text());
  }
  return places;
}

const SystemNode* find_node(const std::vector<SystemNode>& places, NodeId id) {
  const auto found = std::ranges::lower_bound(places, id, {}, &SystemNode::id);
  return found == places.end() || found->id != id ? nullptr : &*found;
}

SeriesId node_series(const std::string& signal, const SystemNode& place, const std::string& system) {
  return {signal, Labels{{"node", place.name}, {"zone", place.zone}, {"system", system}}};
}

std::vector<std::string> apps_of(const Cluster& cluster, const SystemSpec& system) {
  std::vector<std::string> names;
  for (const AppSpec& app : cluster.apps) {
    if (app.system == system.name) names.push_back(app.name);
  }
  return names;
}

std::size_t count_of(const std::vector<SystemNode>& places, std::string_view role) {
  return static_cast<std::size_t>(
      std::ranges::count_if(places, [&](const SystemNode& place) { return place.has_role(role); }));
}

std::optional<NodeId> leader_of_most(const std::map<NodeId, NodeId>& beliefs, std::size_t voters) {
  std::map<NodeId, std::size_t> votes;
  for (const auto& [reporter, leader] : beliefs) ++votes[leader];
  for (const auto& [leader, count] : votes) {
    if (2 * count > voters) return leader;
  }
  return std::nullopt;
}

NodeProbe new_probe(const SystemNode& place, const std::string& id, Nanos interval, Nanos timeout) {
  const auto milliseconds = [](Nanos time) {
    return static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(time).count());
  };
  NodeProbe result;
  result.node = place.id;
  result.probe.set_id(id);
  result.probe.set_interval_ms(milliseconds(interval));
  result.probe.set_timeout_ms(milliseconds(timeout));
  return result;
}

}  // namespace zq
