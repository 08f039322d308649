#include "controller/check/ports.h"

#include <set>

#include "controller/check/rules.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

std::map<NodeId, std::set<std::uint16_t>> ports_by_node(const Cluster& cluster) {
  std::map<NodeId, std::set<std::uint16_t>> ports;
  for (const SystemSpec& system : cluster.systems) {
    const auto nodes = system.nodes.resolve(cluster, {}, nullptr);
    const SystemKind* const kind = find_kind(system.kind);
    if (!nodes || kind == nullptr || system.is_in_pods()) continue;
    for (const NodeId id : *nodes) {
      const Node& node = cluster.nodes[id];
      if (const auto port = system.endpoint_port(); port != 0 && kind->all_answer_endpoint) {
        ports[id].insert(port);
      }
      for (const PeerPort& port : kind->ports) {
        if (port.role.empty() || node.has_role(std::string(port.role))) ports[id].insert(port.port);
      }
    }
  }
  return ports;
}

}  // namespace

std::vector<PortFacts> ports_to_try(const Cluster& cluster) {
  std::vector<PortFacts> list;
  const auto ports = ports_by_node(cluster);
  for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
    const Node& from = cluster.nodes[i];
    if (!from.has_agent()) continue;
    for (const auto& [to, open] : ports) {
      const Node& target = cluster.nodes[to];
      const auto address = target.host(true) ? target.host(true) : target.host(false);
      if (to == i || !address || (!rules::coordinates_others(from) && !rules::coordinates_others(target))) continue;
      for (const std::uint16_t port : open) {
        PortFacts& facts = list.emplace_back();
        facts.from = static_cast<NodeId>(i);
        facts.to = to;
        facts.address = address->to_string();
        facts.port = port;
      }
    }
  }
  return list;
}

std::map<std::string, NodeId> first_of_zones(const Cluster& cluster, const Facts& facts) {
  std::map<std::string, NodeId> first;
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    if (!facts.unchecked.contains(id)) first.emplace(cluster.nodes[id].zone, id);
  }
  return first;
}

std::vector<PortFacts> instances_to_try(const Cluster& cluster, const Facts& facts) {
  const std::map<std::string, NodeId> of_zone = first_of_zones(cluster, facts);
  std::vector<PortFacts> list;
  std::size_t instances = 0;
  for (const AppFacts& app : facts.apps) {
    if (app.port == 0) continue;
    for (const IpAddress& address : app.addresses) {
      if (++instances > kMostInstances) return list;
      for (const auto& [zone, from] : of_zone) {
        PortFacts& target = list.emplace_back();
        target.from = from;
        target.app = app.id;
        target.address = address.to_string();
        target.port = app.port;
      }
    }
  }
  return list;
}

}  // namespace zq
