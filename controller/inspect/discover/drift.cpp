#include "controller/inspect/discover/drift.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "controller/check/rules.h"
#include "controller/systems/topology_labels.h"

namespace zq {
namespace {

class Comparer {
 public:
  Comparer(const Cluster& cluster, const Attribution& reported) : cluster_(cluster) {
    for (NodeId id = 0; id < reported.nodes.size(); ++id) {
      if (!reported.nodes[id]) continue;
      for (const LocalAddress& local : reported.nodes[id]->addresses) {
        if (!rules::is_unroutable(local.address)) holders_[local.address].insert(id);
      }
    }
  }

  std::vector<Drift> compare(const RollCall& roll) {
    for (const auto& [system, members] : roll.members) take_members(system, members);
    for (const MisplacedNode& mismatch : find_misplaced(cluster_, roll.topology_labels())) {
      found_.push_back({std::string(mismatch.what), cluster_.nodes[mismatch.claim.node].name, mismatch.text});
    }
    for (NodeId id = 0; id < cluster_.nodes.size(); ++id) compare_addresses(id);
    for (const auto& [system, why] : roll.silent) {
      found_.push_back({"silent", system, fmt::format("{} did not report its members: {}", system, why)});
    }
    return std::move(found_);
  }

 private:
  // Finds the node of a member that a system lists: in the cluster file, or by the addresses that the agents report.
  [[nodiscard]] std::optional<NodeId> node_of(const Member& member) const {
    if (member.node) return member.node;
    for (const IpAddress& address : member.addresses) {
      const auto holders = holders_.find(address);
      if (holders != holders_.end() && holders->second.size() == 1) return *holders->second.begin();
    }
    return std::nullopt;
  }

  void take_members(const std::string& system, const std::vector<Member>& members) {
    std::set<NodeId> listed;
    for (const Member& member : members) {
      if (const auto node = node_of(member)) {
        listed.insert(*node);
        compare_reached(system, member, *node);
        continue;
      }
      if (rules::is_external(cluster_, member.addresses)) continue;
      std::vector<std::string> names;
      if (!member.name.empty()) names.push_back(member.name);
      for (const IpAddress& address : member.addresses) names.push_back(address.to_string());
      if (names.empty() || !newcomers_.insert(names.front()).second) continue;
      found_.push_back(
          {"added", names.front(),
           fmt::format("{} lists {}, which {} does not have", system, fmt::join(names, " at "), cluster_.path)});
    }
    const SystemSpec* const spec = cluster_.find_system(system);
    const auto nodes = spec->nodes.resolve(cluster_, {}, nullptr);
    if (!nodes) return;
    for (const NodeId id : *nodes) {
      const Node& node = cluster_.nodes[id];
      // Some systems list a node only if its zonequake agent queries them, so skip nodes without one.
      if (listed.contains(id) || !node.has_agent()) continue;
      if (spec->traits.pods && !node.has_role("agent")) continue;  // a master needs no kubelet
      found_.push_back({"removed", node.name,
                        fmt::format("{} does not list {}, but {} does", system, node.name, node.position.to_string())});
    }
  }

  // Reports an address that the system uses for the node and that its agent confirms, but that the file lacks.
  void compare_reached(const std::string& system, const Member& member, NodeId id) {
    const Node& node = cluster_.nodes[id];
    std::vector<std::string> reached;
    for (const IpAddress& address : member.addresses) {
      const auto holders = holders_.find(address);
      if (holders == holders_.end() || !holders->second.contains(id)) continue;
      const bool is_listed =
          std::ranges::any_of(node.addresses, [&](const IpPrefix& prefix) { return prefix.contains(address); });
      if (is_listed) return;
      reached.push_back(address.to_string());
    }
    if (reached.empty() || !readdressed_.insert(id).second) return;
    found_.push_back({"address", node.name,
                      fmt::format("{} reaches {} at {}, which {} does not list", system, node.name,
                                  fmt::join(reached, " and "), node.position.to_string())});
  }

  void compare_addresses(NodeId id) {
    const Node& node = cluster_.nodes[id];
    for (const IpPrefix& prefix : node.addresses) {
      const auto holders = prefix.is_host() ? holders_.find(prefix.address()) : holders_.end();
      if (holders == holders_.end() || holders->second.contains(id)) continue;
      found_.push_back({"address", node.name,
                        fmt::format("{} is not on {}, although {} says so; it is on {}", prefix.to_string(), node.name,
                                    node.position.to_string(), cluster_.nodes[*holders->second.begin()].name)});
    }
  }

  const Cluster& cluster_;
  std::map<IpAddress, std::set<NodeId>> holders_;
  std::set<std::string> newcomers_;
  std::set<NodeId> readdressed_;
  std::vector<Drift> found_;
};

}  // namespace

std::vector<Drift> find_drift(const Cluster& cluster, const RollCall& roll, const Attribution& reported) {
  return Comparer(cluster, reported).compare(roll);
}

}  // namespace zq
