#include "results/verdict/scope/containers.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

constexpr std::size_t kDetoursShown = 8;

// Returns whether any side of the fault has some of the nodes, but not all.
bool separates(const ScopeFacts& facts, const FaultReach& fault, const std::set<std::string>& nodes) {
  return std::ranges::any_of(fault.sides, [&](const NodeSet& side) {
    const auto inside = std::ranges::count_if(side, [&](NodeId id) { return nodes.contains(facts.nodes[id].name); });
    return inside > 0 && inside < std::ssize(nodes);
  });
}

bool avoids_fault_through_host(const ScopeFacts& facts, const ConnectionGroup& group) {
  if (group.dialed_port == 0 || group.peer_node.empty() || facts.has_outside) return false;
  return std::ranges::any_of(facts.faults, [&](const FaultReach& fault) {
    return fault.packets && separates(facts, fault, {group.node, group.peer_node});
  });
}

}  // namespace

Findings assess_containers(const ScopeFacts& facts) {
  Findings findings;
  if (!facts.containers || facts.faults.empty()) return findings;
  const ProjectContainers& containers = *facts.containers;
  std::vector<std::string> spared = containers.not_nodes;
  for (const FaultReach& fault : facts.faults) {
    for (const NodeSet& target : fault.targets) {
      std::set<std::string> side;
      for (const NodeId node : target) side.insert(facts.nodes[node].name);
      if (std::ranges::any_of(side, [&](const std::string& node) { return containers.running.contains(node); }))
        continue;
      findings.add({FindingCode::kNothingLost,
                    fmt::format("the fault took nothing away: {} had exited; exclude jobs, as with `survive --exclude`",
                                fmt::join(side, ", "))});
    }
    for (const SharedVolume& volume : containers.volumes) {
      if (!separates(facts, fault, volume.nodes)) continue;
      if (volume.is_written) add_once(spared, "the shared volume " + volume.name);
      if (fault.processes || volume.with_socket.empty()) continue;
      findings.add({FindingCode::kServiceAroundFault,
                    fmt::format("no network fault cuts the Unix socket of {} in the volume {}; place {} in one zone, "
                                "or use `survive --fault down`",
                                *volume.with_socket.begin(), volume.name, fmt::join(volume.nodes, ", "))});
    }
  }
  for (const std::string& name : spared) findings.add({FindingCode::kNeverLost, name});
  return findings;
}

Findings assess_published_ports(const ScopeFacts& facts, std::span<const ConnectionGroup> groups) {
  Findings findings;
  if (!facts.containers) return findings;
  std::vector<std::string> detours;
  for (const ConnectionGroup& group : groups) {
    if (avoids_fault_through_host(facts, group))
      add_once(detours, fmt::format("{} to {}", group.node, group.peer_node));
  }
  if (detours.empty()) return findings;
  findings.add({FindingCode::kServiceAroundFault,
                "calls through published ports come from the host, so only a network fault that includes `outside` "
                "affects them: " +
                    join_first(detours, kDetoursShown)});
  return findings;
}

}  // namespace zq
