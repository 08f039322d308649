#include "controller/plan/addresses/address_moves.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

namespace zq {

namespace {

std::set<IpAddress> addresses_of(const std::shared_ptr<const Inventory>& inventory) {
  std::set<IpAddress> addresses;
  if (!inventory) return addresses;
  for (const LocalAddress& local : inventory->addresses) {
    if (!local.address.is_link_local()) addresses.insert(local.address);
  }
  return addresses;
}

}  // namespace

AddressMoves::AddressMoves(const Cluster& cluster, const Attribution& now)
    : cluster_(cluster), known_(cluster.nodes.size()) {
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    for (const IpPrefix& prefix : cluster.nodes[node].addresses) {
      if (prefix.is_host()) holders_[prefix.address()].last = node;
    }
  }
  (void)update(now);
}

std::vector<std::string> AddressMoves::update(const Attribution& reported) {
  const Inventories& now = reported.nodes;
  std::set<IpAddress> changed;
  for (NodeId node = 0; node < now.size(); ++node) {
    if (now[node] == known_[node]) continue;
    const std::set<IpAddress> before = addresses_of(known_[node]);
    const std::set<IpAddress> after = addresses_of(now[node]);
    known_[node] = now[node];
    for (const IpAddress& address : before) {
      if (after.contains(address)) continue;
      std::erase(holders_[address].now, node);
      changed.insert(address);
    }
    for (const IpAddress& address : after) {
      if (before.contains(address)) continue;
      holders_[address].now.push_back(node);
      changed.insert(address);
    }
  }
  std::vector<std::string> sentences;
  sentences.reserve(changed.size());
  for (const IpAddress& address : changed) {
    sentences.push_back(describe(address, holders_[address]));
  }
  return sentences;
}

std::string AddressMoves::describe(const IpAddress& address, Holders& holders) const {
  const std::string text = address.to_string();
  if (holders.now.empty()) {
    return fmt::format("{} is no longer on any node{}", text, holders.last ? ", last on " + name(*holders.last) : "");
  }
  if (holders.now.size() > 1) {
    std::ranges::sort(holders.now);
    std::vector<std::string> names;
    for (const NodeId node : holders.now) names.push_back(name(node));
    return fmt::format("{} is on {} at once, so it is assigned to no node", text, fmt::join(names, " and "));
  }
  const NodeId node = holders.now.front();
  const std::optional<NodeId> from = std::exchange(holders.last, node);
  if (!from) return fmt::format("{} appeared on {}", text, name(node));
  if (*from == node) return fmt::format("{} is again only on {}", text, name(node));
  return fmt::format("{} moved from {} to {}", text, name(*from), name(node));
}

std::string AddressMoves::name(NodeId node) const {
  return fmt::format("{} (zone {})", cluster_.nodes[node].name, cluster_.nodes[node].zone);
}

}  // namespace zq
