#include "controller/plan/addresses/attribution.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/prefix_map.h"

namespace zq {
namespace {

constexpr std::size_t kNodesForPrefixes = 100;

struct InnerNetwork {
  std::map<NodeId, bool> nodes;  // nodes with this network; true if a container uses it
  bool lived_in = false;         // a container on some node uses this network
  bool unreachable = false;      // other nodes cannot reach this network
};
using InnerNetworks = std::map<IpPrefix, InnerNetwork>;

// Returns the narrowest node-internal network that contains the address, or null.
const IpPrefix* find_home(const std::vector<IpPrefix>& inner, const IpAddress& address) {
  const IpPrefix* home = nullptr;
  for (const IpPrefix& network : inner) {
    if (!network.contains(address)) continue;
    if (home == nullptr || network.length() > home->length()) home = &network;
  }
  return home;
}

void add_inner_networks(NodeId node, const Inventory& reported, InnerNetworks& networks) {
  for (const IpPrefix& network : reported.inner) networks[network].nodes.emplace(node, false);
  const auto add_resident = [&](const IpAddress& address) {
    const IpPrefix* const home = find_home(reported.inner, address);
    if (home == nullptr) return;
    networks[*home].nodes[node] = true;
    networks[*home].lived_in = true;
  };
  for (const Container& container : reported.containers) {
    for (const LocalAddress& local : container.addresses) add_resident(local.address);
  }
  for (const SeenAddress& seen : reported.seen) add_resident(seen.address);
}

// Finds the node-internal networks, and marks those as unreachable that overlap with one of another node.
InnerNetworks find_inner_networks(const Inventories& reported) {
  InnerNetworks networks;
  for (NodeId node = 0; node < reported.size(); ++node) {
    if (reported[node]) add_inner_networks(node, *reported[node], networks);
  }
  std::vector<InnerNetworks::iterator> open;  // a stack of nested networks, widest first
  for (auto next = networks.begin(); next != networks.end(); ++next) {
    InnerNetwork& inner = next->second;
    while (!open.empty() && !open.back()->first.overlaps(next->first)) open.pop_back();
    inner.unreachable = inner.nodes.size() > 1;
    for (const auto& around : open) {
      InnerNetwork& outer = around->second;
      const bool same_node = outer.nodes.size() == 1 && inner.nodes.size() == 1 &&
                             outer.nodes.begin()->first == inner.nodes.begin()->first;
      if (same_node) continue;
      // An unused bridge does not make the addresses of a network in use ambiguous.
      outer.unreachable = outer.unreachable || inner.lived_in || !outer.lived_in;
      inner.unreachable = inner.unreachable || outer.lived_in || !inner.lived_in;
    }
    open.push_back(next);
  }
  return networks;
}

// Returns the listed prefixes of the nodes without an agent, for which the cluster file is the only source.
PrefixMap<bool> find_silent(const Cluster& cluster) {
  PrefixMap<bool> silent;
  for (const Node& node : cluster.nodes) {
    if (node.has_agent()) continue;
    for (const IpPrefix& prefix : node.addresses) silent.set(prefix, true);
  }
  return silent;
}

// Finds the containers that are themselves nodes of the cluster, or run on another node.
class Hosts {
 public:
  explicit Hosts(const Inventories& reported) : reported_(reported) {
    for (NodeId node = 0; node < reported.size(); ++node) {
      if (!reported[node]) continue;
      if (reported[node]->netns != 0) node_of_[reported[node]->netns] = node;
      for (const LocalAddress& local : reported[node]->addresses) {
        own_.emplace(local.address, node);
        tables_[local.address].insert(node);
      }
      for (const Container& container : reported[node]->containers) {
        for (const LocalAddress& local : container.addresses) tables_[local.address].insert(node);
      }
    }
  }

  // Returns the network namespaces that the node's agent reports as containers, but that belong to another node.
  [[nodiscard]] std::set<std::uint64_t> not_of(NodeId node) const {
    std::set<std::uint64_t> others;
    for (const Container& container : reported_[node]->containers) {
      const auto known = container.netns == 0 ? node_of_.end() : node_of_.find(container.netns);
      if (known == node_of_.end() || known->second == node) continue;
      others.insert(container.netns);
      const std::vector<Container>& within = reported_[known->second]->containers;
      // Two nodes that are connected directly may each report the other as a container.
      if (std::ranges::count(within, reported_[node]->netns, &Container::netns) > 0) continue;
      for (const Container& inner : within) others.insert(inner.netns);
    }
    others.erase(0);
    return others;
  }
  // Returns the node that the container itself is, if any.
  [[nodiscard]] std::optional<NodeId> node_of(const Container& container) const {
    if (container.netns != 0) {
      const auto known = node_of_.find(container.netns);
      return known == node_of_.end() ? std::nullopt : std::optional(known->second);
    }
    for (const LocalAddress& local : container.addresses) {
      if (const auto known = own_.find(local.address); known != own_.end()) return known->second;
    }
    return std::nullopt;
  }

  // Returns whether another node owns the address. It is used for containers whose network namespace is unknown.
  [[nodiscard]] bool is_others(NodeId node, const IpAddress& address) const {
    const auto known = own_.find(address);
    return known != own_.end() && known->second != node;
  }

  // Returns whether another node, or one of its containers, has the address configured.
  [[nodiscard]] bool is_elsewhere(NodeId node, const IpAddress& address) const {
    const auto known = tables_.find(address);
    return known != tables_.end() && (known->second.size() > 1 || !known->second.contains(node));
  }

 private:
  const Inventories& reported_;
  std::map<std::uint64_t, NodeId> node_of_;  // by network namespace
  std::map<IpAddress, NodeId> own_;
  std::map<IpAddress, std::set<NodeId>> tables_;
};

bool is_exempt(const Cluster& cluster, const IpAddress& address) {
  return std::ranges::any_of(cluster.exempt, [&](const Exemption& exemption) {
    return exemption.prefix && exemption.prefix->contains(address) && exemption.protocol.empty() && exemption.port == 0;
  });
}

bool is_settled(const Inventory& inventory) {
  return inventory.containers.empty() && inventory.inner.empty() && inventory.seen.empty();
}

// Returns the node's listed prefix that can stand for the address of one of its containers, or null.
const IpPrefix* find_standing_prefix(const Cluster& cluster, NodeId node, const Inventory& reported,
                                     const LocalAddress& local) {
  if (cluster.nodes.size() < kNodesForPrefixes) return nullptr;
  const std::vector<IpPrefix>& listed = cluster.nodes[node].addresses;
  // On the interface of a listed host address, a container is on that address's network, and a prefix is on none.
  for (const LocalAddress& own : reported.addresses) {
    if (own.device == local.device && contains(listed, IpPrefix::host(own.address))) return nullptr;
  }
  const IpPrefix* const home = find_home(listed, local.address);
  return home == nullptr || home->is_host() ? nullptr : home;
}

}  // namespace

bool differ_within_prefixes(const Cluster& cluster, NodeId node, Inventory first, Inventory second) {
  for (Inventory* const inventory : {&first, &second}) {
    inventory->revision = 0;
    inventory->as_before = {};
    const auto has_prefix = [&](const LocalAddress& local) {
      return find_standing_prefix(cluster, node, *inventory, local) != nullptr;
    };
    std::erase_if(inventory->containers, [&](const Container& container) {
      return container.ungated.empty() && std::ranges::all_of(container.addresses, has_prefix);
    });
  }
  return first == second;
}

Attribution attribute_containers(const Cluster& cluster, const Inventories& reported) {
  Attribution result{.nodes = reported, .left_out = {}};
  const bool nothing =
      std::ranges::all_of(reported, [](const auto& inventory) { return !inventory || is_settled(*inventory); });
  if (nothing) return result;
  const InnerNetworks networks = find_inner_networks(reported);
  const PrefixMap<bool> silent = find_silent(cluster);
  const Hosts hosts(reported);
  std::set<IpPrefix> homes_left_out;
  for (NodeId node = 0; node < reported.size(); ++node) {
    if (!reported[node] || is_settled(*reported[node])) continue;
    Inventory all = *reported[node];
    const std::set<std::uint64_t> others = hosts.not_of(node);
    std::set<const IpPrefix*> represented;
    for (const Container& container : std::exchange(all.containers, {})) {
      if (others.contains(container.netns)) continue;
      for (const LocalAddress& local : container.addresses) {
        if (silent.find(local.address) != nullptr) continue;
        if (container.netns == 0 && hosts.is_others(node, local.address)) continue;
        const IpPrefix* const prefix = find_standing_prefix(cluster, node, *reported[node], local);
        if (prefix != nullptr && !hosts.is_elsewhere(node, local.address) && !represented.insert(prefix).second)
          continue;
        all.addresses.push_back(local);
      }
      for (const LocalAddress& local : container.ungated) {
        if (silent.find(local.address) != nullptr || is_exempt(cluster, local.address)) continue;
        if (container.netns == 0 && hosts.is_others(node, local.address)) continue;
        result.ungated.emplace(node, fmt::format("{} on {} of a container on {}", local.address.to_string(),
                                                 local.device, cluster.nodes[node].name));
      }
    }
    std::set<IpPrefix> left_out;
    const std::vector<IpPrefix> inner = std::exchange(all.inner, {});
    for (const IpPrefix& network : inner) {
      const InnerNetwork& known = networks.at(network);
      const bool is_listed = std::ranges::any_of(cluster.nodes[node].addresses,
                                                 [&](const IpPrefix& listed) { return listed.overlaps(network); });
      if (!known.unreachable || is_listed) continue;
      left_out.insert(network);
      if (known.nodes.at(node)) homes_left_out.insert(network);
    }
    std::erase_if(all.addresses, [&](const LocalAddress& local) {
      const IpPrefix* const home = find_home(inner, local.address);
      return home != nullptr && left_out.contains(*home);
    });
    for (const SeenAddress& seen : std::exchange(all.seen, {})) {
      if (silent.find(seen.address) != nullptr || hosts.is_elsewhere(node, seen.address)) continue;
      all.addresses.push_back({seen.address, seen.device});
    }
    std::ranges::sort(all.addresses);
    result.nodes[node] = std::make_shared<const Inventory>(std::move(all));
  }
  result.left_out.assign(homes_left_out.begin(), homes_left_out.end());
  return result;
}

std::vector<NodeSet> find_hosts(const Inventories& reported) {
  const Hosts nodes(reported);
  std::vector<NodeSet> all(reported.size());
  for (NodeId host = 0; host < reported.size(); ++host) {
    if (!reported[host]) continue;
    for (const Container& container : reported[host]->containers) {
      const auto node = nodes.node_of(container);
      if (node && *node != host) all[*node].insert(host);
    }
  }
  std::vector<NodeSet> hosts = all;
  for (NodeId node = 0; node < hosts.size(); ++node) {
    // Two nodes that are connected directly may each report the other as a container.
    std::erase_if(hosts[node], [&](NodeId host) { return all[host].contains(node); });
  }
  return hosts;
}

}  // namespace zq
