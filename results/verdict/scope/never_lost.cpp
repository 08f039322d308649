#include "results/verdict/scope/never_lost.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/toml/hint.h"
#include "controller/plan/faults.h"

namespace zq {
namespace {

constexpr std::size_t kNeverLostShown = 5;

const char* why_never_lost(const Cluster& cluster, const PodPlacement::Host& host) {
  if (!host.is_ready) return "not Ready";
  if (!host.node) return "no agent, or not in the cluster file";
  const Node& node = cluster.nodes[*host.node];
  return !node.has_agent() ? "no agent" : node.has_role("master") ? "control plane" : "not selected";
}

// Which pods the workloads need is unknown: one query of a name server, long before the fault, may be the only sign.
void add_outliving_pods(const PodPlacement::Host& host, bool with_dependencies, std::vector<std::string>& names) {
  for (const PodPlacement::Pod& pod : host.pods) {
    if (pod.is_app || (with_dependencies && pod.may_serve_others))
      names.push_back(fmt::format("{}/{} on {}", pod.name_space, pod.name, host.name));
  }
}

// Adds the nodes of the cluster file that have no Node object, such as masters without a kubelet.
std::vector<PodPlacement::Host> hosts_and_other_nodes(const Cluster& cluster, const PodPlacement& placement) {
  std::vector<PodPlacement::Host> all = placement.hosts;
  std::set<std::optional<NodeId>> listed;
  for (const PodPlacement::Host& host : all) listed.insert(host.node);
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    if (!listed.contains(id)) all.push_back({cluster.nodes[id].name, cluster.nodes[id].zone, id});
  }
  return all;
}

Findings assess_hosts_left_out(const Cluster& cluster, const Plan& plan, const PodPlacement& placement,
                               bool whole_zones) {
  NodeSet lost;
  for (const PlannedFault& fault : plan.faults) {
    const bool is_restart = fault.window.from == fault.window.until && fault.processes;  // in another zone
    if (!whole_zones || is_restart) continue;
    for (const NodeSet& side : fault.impact.targets) lost.insert(side.begin(), side.end());
  }
  const std::set<std::string> lost_zones = zones_of_nodes(cluster, lost);
  std::set<std::string> lost_labels, labels;
  for (const PodPlacement::Host& host : placement.hosts) {
    if (!host.node) continue;
    if (cluster.nodes[*host.node].has_role("agent")) labels.insert(host.zone);
    if (lost.contains(*host.node)) lost_labels.insert(host.zone);
  }
  const bool replaces = std::ranges::any_of(plan.apps, [](const auto& app) { return app.replace_within.has_value(); });
  Findings findings;
  std::vector<std::string> pods;
  for (const PodPlacement::Host& host : hosts_and_other_nodes(cluster, placement)) {
    if (host.node && (lost.contains(*host.node) || !lost_zones.contains(cluster.nodes[*host.node].zone))) continue;
    findings.add({FindingCode::kNeverLost,
                  fmt::format("{}{}{} ({})", host.name, host.zone.empty() ? "" : " in zone ", host.zone,
                              why_never_lost(cluster, host)),
                  host.name});
    // Those on unlisted Nodes never count as survivors anyway.
    if (replaces && host.node && cluster.nodes[*host.node].has_role("agent"))
      pods.push_back("any replacement on " + host.name);
    if (!whole_zones || !host.is_ready) continue;
    const bool may_be_there = host.node || host.zone.empty() || lost_labels.contains(host.zone);
    if (may_be_there && !placement.incomplete.empty()) pods.push_back("any of other namespaces on " + host.name);
    if (may_be_there || !labels.contains(host.zone)) add_outliving_pods(host, may_be_there, pods);
  }
  if (pods.empty()) return findings;
  findings.add({FindingCode::kServiceAroundFault,
                fmt::format("{}s were not lost with their zone: {}", cluster.workload_traits().unit,
                            join_first(pods, kNeverLostShown))});
  return findings;
}

}  // namespace

Findings assess_never_lost(const Cluster& cluster, const Plan& plan, const std::optional<PodPlacement>& placement,
                           bool whole_zones) {
  Findings findings;
  for (const Node& node : cluster.nodes) {
    const auto loses_it = [&](const PlannedFault& fault) { return fault.lost.contains(node.name); };
    if (node.zone != kNeverLostZone || std::ranges::any_of(plan.faults, loses_it)) continue;
    const std::string roles = node.roles.size() < 2 ? "" : fmt::format(" ({})", fmt::join(node.roles, ", "));
    findings.add({FindingCode::kNeverLost, node.name + roles, node.name});
  }
  if (placement) findings.merge(assess_hosts_left_out(cluster, plan, *placement, whole_zones));
  return findings;
}

}  // namespace zq
