#include "results/verdict/scope/never_lost.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

constexpr std::size_t kNeverLostShown = 5;

const char* why_never_lost(const ScopeFacts& facts, const SchedulerHost& host) {
  if (!host.is_ready) return "not Ready";
  if (!host.node) return "no agent, or not in the cluster file";
  const DeclaredPlace& node = facts.nodes[*host.node];
  return !node.has_agent ? "no agent" : contains(node.roles, "master") ? "control plane" : "not selected";
}

// Which pods the workloads need is unknown: one query of a name server, long before the fault, may be the only sign.
void add_outliving_pods(const SchedulerHost& host, bool with_dependencies, std::vector<std::string>& names) {
  for (const std::string& pod : host.apps) names.push_back(pod + " on " + host.name);
  if (!with_dependencies) return;
  for (const std::string& pod : host.servers) names.push_back(pod + " on " + host.name);
}

// Adds the nodes of the cluster file that have no Node object, such as masters without a kubelet.
std::vector<SchedulerHost> hosts_and_other_nodes(const ScopeFacts& facts) {
  std::vector<SchedulerHost> all = facts.hosts->all;
  std::set<std::optional<NodeId>> listed;
  for (const SchedulerHost& host : all) listed.insert(host.node);
  for (NodeId id = 0; id < facts.nodes.size(); ++id) {
    if (!listed.contains(id)) all.push_back({facts.nodes[id].name, facts.nodes[id].zone, id});
  }
  return all;
}

Findings assess_hosts_left_out(const ScopeFacts& facts) {
  const SchedulerHosts& hosts = *facts.hosts;
  const bool whole_zones = facts.paths.has_value();
  NodeSet lost;
  for (const FaultReach& fault : facts.faults) {
    if (!whole_zones || fault.is_restart) continue;
    for (const NodeSet& side : fault.targets) lost.insert(side.begin(), side.end());
  }
  const std::set<std::string> lost_zones = facts.zones_of(lost);
  const auto is_worker = [&](const SchedulerHost& host) {
    return host.node && contains(facts.nodes[*host.node].roles, "agent");
  };
  std::set<std::string> lost_labels, labels;
  for (const SchedulerHost& host : hosts.all) {
    if (is_worker(host)) labels.insert(host.zone);
    if (host.node && lost.contains(*host.node)) lost_labels.insert(host.zone);
  }
  Findings findings;
  std::vector<std::string> pods;
  for (const SchedulerHost& host : hosts_and_other_nodes(facts)) {
    if (host.node && (lost.contains(*host.node) || !lost_zones.contains(facts.nodes[*host.node].zone))) continue;
    findings.add({FindingCode::kNeverLost,
                  fmt::format("{}{}{} ({})", host.name, host.zone.empty() ? "" : " in zone ", host.zone,
                              why_never_lost(facts, host)),
                  host.name});
    // Those on unlisted Nodes never count as survivors anyway.
    if (hosts.must_replace && is_worker(host)) pods.push_back("any replacement on " + host.name);
    if (!whole_zones || !host.is_ready) continue;
    const bool may_be_there = host.node || host.zone.empty() || lost_labels.contains(host.zone);
    if (may_be_there && !hosts.is_complete) pods.push_back("any of other namespaces on " + host.name);
    if (may_be_there || !labels.contains(host.zone)) add_outliving_pods(host, may_be_there, pods);
  }
  if (pods.empty()) return findings;
  findings.add({FindingCode::kServiceAroundFault,
                fmt::format("{}s were not lost with their zone: {}", hosts.unit, join_first(pods, kNeverLostShown))});
  return findings;
}

}  // namespace

Findings assess_never_lost(const ScopeFacts& facts) {
  Findings findings;
  for (const DeclaredPlace& node : facts.nodes) {
    const auto loses_it = [&](const FaultReach& fault) { return fault.lost.contains(node.name); };
    if (node.zone != kNeverLostZone || std::ranges::any_of(facts.faults, loses_it)) continue;
    const std::string roles = node.roles.size() < 2 ? "" : fmt::format(" ({})", fmt::join(node.roles, ", "));
    findings.add({FindingCode::kNeverLost, node.name + roles, node.name});
  }
  if (facts.hosts) findings.merge(assess_hosts_left_out(facts));
  return findings;
}

}  // namespace zq
