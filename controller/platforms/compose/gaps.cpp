#include "controller/platforms/compose/gaps.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"

namespace zq::compose {
namespace {

constexpr std::size_t kDetoursShown = 8;

std::vector<std::string> spared_containers(const Cluster& cluster, const nlohmann::json& model) {
  std::vector<std::string> names = cluster.compose()->unfiltered;
  for (const auto& service : members_at(model, {"services"}).items()) {
    if (text_at(service.value(), {"network_mode"}) == "none") names.push_back(service.key());
  }
  return names;
}

// A volume, or a path of the host.
struct MountedSource {
  std::set<std::string> nodes = {};
  std::set<std::string> with_socket = {};  // the nodes that have a Unix socket in it
  bool is_written = false;
};

bool has_socket_in(const RunningContainer& container, std::string folder) {
  if (!folder.ends_with('/')) folder += '/';
  // In most images, /var/run is a link to /run.
  if (folder.starts_with("/var/run/")) folder.erase(0, folder.find("/run/"));
  const auto has = [&](const char* start) {
    return std::ranges::any_of(lines_of(container.unix_sockets), [&](std::string_view line) {
      // The server's end of a stream is listed in its client's namespace, as connecting or connected.
      const bool is_connection = line.find(" 0001 02 ") != line.npos || line.find(" 0001 03 ") != line.npos;
      return !is_connection && line.find(start + folder) != line.npos;
    });
  };
  return has(" ") || (folder.starts_with("/run/") && has(" /var"));
}

std::map<std::string, MountedSource> mounted_sources(const std::vector<RunningContainer>& running) {
  std::map<std::string, MountedSource> sources;
  for (const RunningContainer& container : running) {
    for (const ContainerMount& mount : container.mounts) {
      MountedSource& source = sources[mount.source];
      source.nodes.insert(container.node);
      source.is_written |= mount.is_writable;
      if (has_socket_in(container, mount.target)) source.with_socket.insert(container.node);
    }
  }
  return sources;
}

// Returns whether any side of the fault has some of the nodes, but not all.
bool separates(const Cluster& cluster, const PlannedFault& fault, const std::set<std::string>& nodes) {
  return std::ranges::any_of(fault.sides, [&](const NodeSet& side) {
    const auto inside = std::ranges::count_if(side, [&](NodeId id) { return nodes.contains(cluster.nodes[id].name); });
    return inside > 0 && inside < std::ssize(nodes);
  });
}

bool avoids_fault_through_host(const Cluster& cluster, const Plan& plan, const ConnectionGroup& group) {
  if (group.dialed_port == 0 || group.peer_node.empty() || plan.external_ids.outside != 0) return false;
  return std::ranges::any_of(plan.faults, [&](const PlannedFault& fault) {
    return fault.packets && separates(cluster, fault, {group.node, group.peer_node});
  });
}

}  // namespace

Findings assess_containers(const Cluster& cluster, const Plan& plan, const std::vector<RunningContainer>& running) {
  Findings findings;
  if (plan.faults.empty()) return findings;
  const nlohmann::json model = parse_json(cluster.compose()->model);
  const std::map<std::string, MountedSource> sources = mounted_sources(running);
  std::vector<std::string> spared = spared_containers(cluster, model);
  for (const PlannedFault& fault : plan.faults) {
    for (const NodeSet& target : fault.impact.targets) {
      std::set<std::string> side;
      for (const NodeId node : target) side.insert(cluster.nodes[node].name);
      const auto is_inside = [&](const std::string& node) { return side.contains(node); };
      if (std::ranges::any_of(running, is_inside, &RunningContainer::node)) continue;
      findings.add({FindingCode::kNothingLost,
                    fmt::format("the fault took nothing away: {} had exited; exclude jobs, as with `survive --exclude`",
                                fmt::join(side, ", "))});
    }
    for (const auto& [name, source] : sources) {
      if (!separates(cluster, fault, source.nodes)) continue;
      if (source.is_written) add_once(spared, "the shared volume " + name);
      if (fault.processes || source.with_socket.empty()) continue;
      findings.add({FindingCode::kServiceAroundFault,
                    fmt::format("no network fault cuts the Unix socket of {} in the volume {}; place {} in one zone, "
                                "or use `survive --fault down`",
                                *source.with_socket.begin(), name, fmt::join(source.nodes, ", "))});
    }
  }
  for (const std::string& name : spared) findings.add({FindingCode::kNeverLost, name});
  return findings;
}

Findings assess_published_ports(const Cluster& cluster, const Plan& plan, const std::vector<ConnectionGroup>& groups) {
  std::vector<std::string> detours;
  for (const ConnectionGroup& group : groups) {
    if (avoids_fault_through_host(cluster, plan, group))
      add_once(detours, fmt::format("{} to {}", group.node, group.peer_node));
  }
  Findings findings;
  if (detours.empty()) return findings;
  findings.add({FindingCode::kServiceAroundFault,
                "calls through published ports come from the host, so only a network fault that includes `outside` "
                "affects them: " +
                    join_first(detours, kDetoursShown)});
  return findings;
}

}  // namespace zq::compose
