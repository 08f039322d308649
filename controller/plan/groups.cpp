#include "controller/plan/groups.h"

#include <algorithm>
#include <array>
#include <unordered_map>

namespace zq {

namespace {

// Splits every class (nodes that the faults so far treat alike) into the nodes inside `side` and those outside it.
void refine(std::vector<std::uint32_t>& class_of, const NodeSet& side, std::uint32_t& next_class) {
  std::unordered_map<std::uint32_t, std::uint32_t> inside;
  for (const NodeId node : side) {
    const auto [it, added] = inside.try_emplace(class_of[node], next_class);
    if (added) ++next_class;
    class_of[node] = it->second;
  }
}

// Returns whether a fault puts the two nodes on different sides.
bool are_separated_by(const std::vector<ResolvedFault>& faults, NodeId left, NodeId right) {
  return std::ranges::any_of(faults, [&](const ResolvedFault& fault) {
    const auto side_of = [&](NodeId node) {
      return std::ranges::find_if(fault.sides, [&](const auto& side) { return side.contains(node); });
    };
    const auto end = fault.sides.end(), first = side_of(left), second = side_of(right);
    return first != end && second != end && first != second;
  });
}

// Separates container nodes from their hosts, one nesting level at a time. A host that a fault separates from one of
// its containers then gets a class of its own.
void separate_containers(std::vector<std::uint32_t>& class_of, const std::vector<ResolvedFault>& faults,
                         const Inventories& inventories, std::uint32_t& next_class) {
  const auto hosts = find_hosts(inventories);
  for (std::size_t step = 0; step < hosts.size(); ++step) {
    NodeSet containers;
    for (NodeId node = 0; node < hosts.size(); ++node) {
      const auto is_together = [&](NodeId host) { return class_of[host] == class_of[node]; };
      if (std::ranges::any_of(hosts[node], is_together)) containers.insert(node);
    }
    if (containers.empty()) break;
    refine(class_of, containers, next_class);
  }
  NodeSet separate_hosts;
  for (NodeId node = 0; node < hosts.size(); ++node) {
    for (const NodeId host : hosts[node]) {
      if (are_separated_by(faults, node, host)) separate_hosts.insert(host);
    }
  }
  for (const NodeId host : separate_hosts) refine(class_of, {host}, next_class);
}

// The members of a group that a node can probe, indexed by the node's address families: none, IPv4, IPv6, both.
using Reachable = std::array<std::vector<NodeId>, 4>;

// A Compose project is small, but not all of its containers share a network.
std::vector<std::vector<NodeId>> targets_in_shared_networks(const Cluster& cluster,
                                                            const std::vector<std::vector<NodeId>>& groups) {
  std::vector<std::vector<NodeId>> targets(cluster.nodes.size());
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    for (std::vector<NodeId> peers : groups) {
      // The first peer at each of the node's addresses is enough. Each node begins at another one.
      std::ranges::rotate(peers, peers.begin() + static_cast<std::ptrdiff_t>(node % peers.size()));
      std::set<IpAddress> covered;
      for (const NodeId peer : peers) {
        const std::optional<IpAddress> own = cluster.address_between(peer, node);
        if (peer != node && own && covered.insert(*own).second) targets[node].push_back(peer);
      }
    }
  }
  return targets;
}

}  // namespace

std::vector<GroupId> partition_nodes(const Cluster& cluster, const std::vector<ResolvedFault>& faults,
                                     const Inventories& inventories) {
  std::vector<std::uint32_t> class_of(cluster.nodes.size(), 0);
  std::uint32_t next_class = 1;
  NodeSet without_agent;
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    if (!cluster.nodes[node].has_agent()) without_agent.insert(node);
  }
  refine(class_of, without_agent, next_class);
  for (const ResolvedFault& fault : faults) {
    for (const NodeSet& side : fault.sides) refine(class_of, side, next_class);
  }
  separate_containers(class_of, faults, inventories, next_class);
  std::unordered_map<std::uint32_t, GroupId> numbers;
  std::vector<GroupId> result;
  result.reserve(class_of.size());
  for (const std::uint32_t id : class_of) {
    result.push_back(numbers.try_emplace(id, static_cast<GroupId>(numbers.size())).first->second);
  }
  return result;
}

std::vector<std::vector<NodeId>> choose_path_targets(const Cluster& cluster,
                                                     const std::vector<std::vector<NodeId>>& groups) {
  if (!cluster.networks.empty()) return targets_in_shared_networks(cluster, groups);
  std::vector<std::size_t> family_of;
  for (const Node& node : cluster.nodes) {
    family_of.push_back((node.host(true) ? 1U : 0U) | (node.host(false) ? 2U : 0U));
  }
  std::vector<Reachable> reachable(groups.size());
  for (std::size_t group = 0; group < groups.size(); ++group) {
    for (const NodeId node : groups[group]) {
      for (std::size_t prober = 1; prober < 4; ++prober) {
        if ((family_of[node] & prober) != 0) reachable[group][prober].push_back(node);
      }
    }
  }
  std::vector<std::vector<NodeId>> targets(cluster.nodes.size());
  for (std::size_t group = 0; group < groups.size(); ++group) {
    std::array<std::size_t, 4> members{};  // by address families
    std::array<std::size_t, 4> visited{};
    for (const NodeId node : groups[group]) ++members[family_of[node]];
    for (std::size_t index = 0; index < groups[group].size(); ++index) {
      const NodeId node = groups[group][index];
      const std::size_t rank = visited[family_of[node]]++;
      if (!cluster.nodes[node].has_agent()) continue;
      for (std::size_t other = 0; other < groups.size(); ++other) {
        const std::vector<NodeId>& peers = reachable[other][family_of[node]];
        if (peers.empty()) continue;
        if (other == group) {
          // Probe the next member in a ring, so that every node is probed from within its group.
          const auto self = std::lower_bound(peers.begin(), peers.end(), node);
          const auto next = std::next(self) == peers.end() ? peers.begin() : std::next(self);
          if (*next != node) targets[node].push_back(*next);
          continue;
        }
        // Only one end enforces a fault towards a node without an agent, so those paths are not thinned out.
        if (cluster.nodes.size() >= kSparseProbesFrom && cluster.nodes[peers.front()].has_agent()) {
          const std::size_t stride = (members[family_of[node]] - 1) / (kMostProbers * peers.size()) + 1;
          if ((rank + other) % stride == 0) targets[node].push_back(peers[rank / stride % peers.size()]);
          continue;
        }
        const std::size_t first = index % peers.size();
        const std::size_t second = (index + peers.size() / 2) % peers.size();
        targets[node].push_back(peers[first]);
        if (second != first) targets[node].push_back(peers[second]);
      }
    }
  }
  return targets;
}

}  // namespace zq
