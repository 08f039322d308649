#include "controller/plan/addresses/address_map.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>

#include "agent/base/prefix_map.h"
#include "agent/toml/hint.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

constexpr std::size_t kDifferencesShown = 3;

struct OwnedPrefix {
  IpPrefix prefix;
  NodeId node = 0;
  std::uint8_t network = 0;
  auto operator<=>(const OwnedPrefix&) const = default;
};

std::vector<OwnedPrefix> sorted_once_per_node(std::vector<OwnedPrefix> list) {
  std::ranges::sort(list);
  const auto is_same = [](const OwnedPrefix& first, const OwnedPrefix& second) {
    return first.prefix == second.prefix && first.node == second.node;
  };
  list.erase(std::unique(list.begin(), list.end(), is_same), list.end());
  return list;
}

// Lists the nodes' prefixes from the cluster file, each after all prefixes that contain it.
std::vector<OwnedPrefix> list_claims(const Cluster& cluster) {
  std::vector<OwnedPrefix> claims;
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    const Node& owner = cluster.nodes[node];
    const std::vector<std::uint8_t> networks = owner.address_networks();
    for (std::size_t i = 0; i < networks.size(); ++i) {
      claims.push_back({owner.addresses[i], node, networks[i]});
    }
  }
  return sorted_once_per_node(std::move(claims));
}

// Assigns an address that the cluster file does not list to the network of the listed addresses on the same interface.
class DeviceNetworks {
 public:
  DeviceNetworks(const Node& node, const Inventory& inventory) {
    const std::vector<std::uint8_t> networks = node.address_networks();
    for (std::size_t i = 0; i < networks.size(); ++i) {
      if (node.addresses[i].is_host()) listed_.emplace(node.addresses[i].address(), networks[i]);
    }
    for (const LocalAddress& local : inventory.addresses) {
      const auto listed = listed_.find(local.address);
      if (listed == listed_.end()) continue;
      const auto [known, first] = devices_.emplace(local.device, listed->second);
      if (!first && known->second != listed->second) known->second = 0;
    }
  }
  [[nodiscard]] std::uint8_t of(const LocalAddress& local) const {
    if (const auto listed = listed_.find(local.address); listed != listed_.end()) {
      return listed->second;
    }
    const auto device = devices_.find(local.device);
    return device == devices_.end() ? std::uint8_t{0} : device->second;
  }

 private:
  std::map<IpAddress, std::uint8_t> listed_;
  std::map<std::string, std::uint8_t> devices_;  // network by interface; 0 = several networks
};

// Lists the addresses that the agents report, sorted. A shared address appears once for each of its nodes.
std::vector<OwnedPrefix> list_held(const Cluster& cluster, const Attribution& reported) {
  const Inventories& inventories = reported.nodes;
  std::vector<OwnedPrefix> held;
  for (NodeId node = 0; node < inventories.size(); ++node) {
    if (!inventories[node]) continue;
    const DeviceNetworks networks(cluster.nodes[node], *inventories[node]);
    for (const LocalAddress& local : inventories[node]->addresses) {
      held.push_back({IpPrefix::host(local.address), node, networks.of(local)});
    }
  }
  return sorted_once_per_node(std::move(held));
}

// Lists the prefixes that are entirely local to a node and missing from the cluster file. It skips a prefix in which
// another node has an address, because that prefix does not identify one node.
std::vector<OwnedPrefix> list_local_networks(const Attribution& reported, const std::vector<OwnedPrefix>& claims,
                                             const std::vector<OwnedPrefix>& held) {
  std::vector<OwnedPrefix> networks;
  for (NodeId node = 0; node < reported.nodes.size(); ++node) {
    if (!reported.nodes[node]) continue;
    for (const IpPrefix& network : reported.nodes[node]->local) networks.push_back({network, node});
  }
  if (networks.empty()) return networks;
  std::vector<OwnedPrefix> all = networks;
  all.insert(all.end(), claims.begin(), claims.end());
  all.insert(all.end(), held.begin(), held.end());
  std::ranges::sort(all);
  std::set<IpPrefix> shared;
  std::vector<const OwnedPrefix*> open;  // a stack of nested prefixes, widest first
  for (const OwnedPrefix& owned : all) {
    while (!open.empty() && !open.back()->prefix.overlaps(owned.prefix)) open.pop_back();
    for (const OwnedPrefix* around : open) {
      if (around->node != owned.node) shared.insert({around->prefix, owned.prefix});
    }
    if (!owned.prefix.is_host()) open.push_back(&owned);
  }
  std::erase_if(networks, [&](const OwnedPrefix& network) {
    return shared.contains(network.prefix) ||
           std::ranges::binary_search(claims, network.prefix, {}, &OwnedPrefix::prefix);
  });
  return networks;
}

// Splits the sorted list of reported addresses into one span per address, with an element for each node that has it.
std::vector<std::span<const OwnedPrefix>> by_address(const std::vector<OwnedPrefix>& held) {
  std::vector<std::span<const OwnedPrefix>> parts;
  for (auto first = held.begin(); first != held.end();) {
    const auto next =
        std::find_if(first, held.end(), [&](const OwnedPrefix& other) { return other.prefix != first->prefix; });
    parts.emplace_back(first, next);
    first = next;
  }
  return parts;
}

std::string place_of(const Cluster& cluster, NodeId id) {
  const Node& node = cluster.nodes[id];
  return fmt::format("{} (zone {}, {})", node.name, node.zone, node.position.to_string());
}

std::string describe_claim(const Cluster& cluster, const Attribution& reported, const OwnedPrefix& claim,
                           const OwnedPrefix& held) {
  const IpAddress& address = held.prefix.address();
  const auto& own = reported.nodes[claim.node];
  const bool both = own && std::ranges::count(own->addresses, address, &LocalAddress::address) > 0;
  return fmt::format("{}{} is listed for node {}, but {} has it{}", address.to_string(),
                     claim.prefix.is_host() ? "" : " of " + claim.prefix.to_string(), place_of(cluster, claim.node),
                     place_of(cluster, held.node), both ? " as well" : "");
}

}  // namespace

Status check_claims(const Cluster& cluster, const Attribution& reported) {
  // The prefixes of two nodes never overlap, so the widest one around an address identifies its node.
  PrefixMap<OwnedPrefix> widest;
  for (const OwnedPrefix& claim : list_claims(cluster)) {
    if (widest.find(claim.prefix.address()) == nullptr) widest.set(claim.prefix, claim);
  }
  std::map<IpPrefix, const External*> placed;
  for (const External& external : cluster.externals) {
    for (const IpPrefix& prefix : external.addresses) {
      if (!external.zone.empty()) placed.emplace(prefix, &external);
    }
  }
  std::vector<std::string> wrong;
  for (const OwnedPrefix& held : list_held(cluster, reported)) {
    const auto external = placed.find(held.prefix);
    if (external != placed.end() && external->second->zone != cluster.nodes[held.node].zone) {
      wrong.push_back(fmt::format("{} is listed for external '{}' in zone {}, but is on {}", held.prefix.to_string(),
                                  external->second->name, external->second->zone, place_of(cluster, held.node)));
    }
    const OwnedPrefix* const claim = widest.find(held.prefix.address());
    if (claim != nullptr && claim->node != held.node) wrong.push_back(describe_claim(cluster, reported, *claim, held));
  }
  if (wrong.empty()) return {};
  return fail(RefusalCode::kClusterDiffers,
              "the cluster file{} lists addresses for the wrong node: {}; correct it, and omit floating "
              "and shared addresses, which the agents report",
              cluster.inventory.empty() ? "" : " or its inventory", join_first(std::move(wrong), kDifferencesShown));
}

SharedAddresses find_shared_addresses(const Cluster& cluster, const Attribution& reported) {
  const std::vector<OwnedPrefix> held = list_held(cluster, reported);
  SharedAddresses shared;
  for (const std::span<const OwnedPrefix> part : by_address(held)) {
    const IpAddress& address = part.front().prefix.address();
    if (part.size() == 1 || address.is_link_local()) continue;
    for (const OwnedPrefix& holder : part) shared[address].insert(holder.node);
  }
  return shared;
}

std::vector<std::string> describe_differences(const Cluster& cluster, const Attribution& reported) {
  const std::vector<OwnedPrefix> held = list_held(cluster, reported);
  std::vector<std::string> nowhere, shared;
  for (const OwnedPrefix& claim : list_claims(cluster)) {
    const bool is_reported = claim.node < reported.nodes.size() && reported.nodes[claim.node] != nullptr;
    if (!is_reported || !claim.prefix.is_host()) continue;
    if (std::ranges::binary_search(held, claim.prefix, {}, &OwnedPrefix::prefix)) continue;
    nowhere.push_back(fmt::format("{} of {}", claim.prefix.to_string(), place_of(cluster, claim.node)));
  }
  for (const auto& [address, holders] : find_shared_addresses(cluster, reported)) {
    std::vector<std::string> names;
    for (const NodeId holder : holders) names.push_back(cluster.nodes[holder].name);
    shared.push_back(fmt::format("{} on {}", address.to_string(), fmt::join(names, ", ")));
  }
  std::vector<std::string> sentences;
  if (!nowhere.empty()) {
    sentences.push_back("in the cluster file but not on any node, which is correct only with NAT: " +
                        join_first(std::move(nowhere), kDifferencesShown));
  }
  if (!shared.empty()) {
    sentences.push_back(
        "on several nodes at once, and so assigned to no node if a fault treats those nodes "
        "differently: " +
        join_first(std::move(shared), kDifferencesShown));
  }
  std::vector<std::string> ungated;
  for (const auto& [node, nic] : reported.ungated) ungated.push_back(nic);
  if (!ungated.empty()) {
    sentences.push_back("on interfaces without zonequake's packet filter, so network faults cannot be verified: " +
                        join_first(std::move(ungated), kDifferencesShown));
  }
  return sentences;
}

Result<std::vector<MappedPrefix>> make_address_map(const Cluster& cluster, const std::vector<std::uint32_t>& group_of,
                                                   const Attribution& reported,
                                                   const std::vector<MappedPrefix>& external) {
  const std::vector<OwnedPrefix> claims = list_claims(cluster);
  const std::vector<OwnedPrefix> held = list_held(cluster, reported);
  // In sorted order, an address prefix comes after all prefixes that contain it, which are then on the stack `open`.
  std::vector<const OwnedPrefix*> open;
  std::vector<MappedPrefix> address_map;
  address_map.reserve(claims.size() + held.size());
  for (const OwnedPrefix& claim : claims) {
    while (!open.empty() && !open.back()->prefix.overlaps(claim.prefix)) open.pop_back();
    if (!open.empty() && open.back()->node != claim.node) {
      const Node& first = cluster.nodes[open.back()->node];
      const Node& second = cluster.nodes[claim.node];
      return fail(RefusalCode::kClusterUnusable,
                  "{}: {} of node {} overlaps {} of node {}; every address belongs to one node",
                  second.position.to_string(), claim.prefix.to_string(), second.name, open.back()->prefix.to_string(),
                  first.name);
    }
    open.push_back(&claim);
    if (std::ranges::binary_search(held, claim.prefix, {}, &OwnedPrefix::prefix)) continue;
    address_map.push_back({claim.prefix, group_of[claim.node], claim.network});
  }
  for (const std::span<const OwnedPrefix> part : by_address(held)) {
    const OwnedPrefix& owner = part.front();
    const auto is_alike = [&](const OwnedPrefix& other) {
      return group_of[other.node] == group_of[owner.node] && other.network == owner.network;
    };
    // Link-local addresses are unique only per link, so a shared one identifies no node.
    const bool is_one =
        part.size() == 1 || (!owner.prefix.address().is_link_local() && std::ranges::all_of(part, is_alike));
    if (is_one) address_map.push_back({owner.prefix, group_of[owner.node], owner.network});
  }
  for (const OwnedPrefix& network : list_local_networks(reported, claims, held)) {
    address_map.push_back({network.prefix, group_of[network.node], 0});
  }
  std::ranges::sort(address_map, {}, &MappedPrefix::prefix);
  const auto of_nodes = std::ssize(address_map);
  for (const MappedPrefix& entry : external) {
    const bool is_taken = std::ranges::binary_search(address_map.begin(), address_map.begin() + of_nodes, entry.prefix,
                                                     {}, &MappedPrefix::prefix);
    if (!is_taken) address_map.push_back(entry);
  }
  if (!external.empty()) std::ranges::sort(address_map, {}, &MappedPrefix::prefix);
  return address_map;
}

}  // namespace zq
