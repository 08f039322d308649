#include "controller/plan/safety/blast.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/plan/safety/bystanders.h"
#include "controller/plan/safety/evictions.h"
#include "controller/plan/safety/quorum.h"

namespace zq {

namespace {

// Returns the network faults that count as a partition at some time.
std::set<const Fault*> partitioning_faults(const FaultDemands& demands) {
  std::set<const Fault*> faults;
  for (const auto& [pair, list] : demands) {
    for (const FaultDemand& demand : list) {
      if (demand.partitions) faults.insert(demand.fault);
    }
  }
  return faults;
}

std::vector<NodeId> killed_nodes(const Plan& plan) {
  NodeSet killed;
  for (const PlannedPhase& phase : plan.phases) killed.insert(phase.down.begin(), phase.down.end());
  for (const ProcessStep& step : plan.processes) {
    if (!step.hook.empty()) killed.insert(step.nodes.begin(), step.nodes.end());  // it may switch them off
  }
  return {killed.begin(), killed.end()};
}

// The owner has allowed that by the system's kind, as long as another instance remains.
bool restarts_spare_instance(const Cluster& cluster, const Plan& plan, const ResolvedFault& fault) {
  if (fault.fault->verb != ProcessVerb::kRestart || fault.process_nodes().size() != 1) return false;
  const SystemSpec* const system = cluster.find_system(fault.fault->system);
  if (system == nullptr || system->kind != kApplicationKind) return false;
  NodeSet others = system->nodes.resolve(cluster, {}, nullptr).value_or(NodeSet());
  for (const NodeId node : plan.taken_nodes()) others.erase(node);
  for (const ProcessStep& step : plan.processes) {
    if (step.system != system->name) continue;
    for (const NodeId node : step.nodes) others.erase(node);
  }
  return !others.empty();
}

std::vector<std::string> zones_cut(const Cluster& cluster, const Plan& plan, const std::vector<ResolvedFault>& faults,
                                   const FaultDemands& demands) {
  const std::set<const Fault*> partitioning = partitioning_faults(demands);
  std::set<std::string> cut;
  for (const ResolvedFault& fault : faults) {
    if (!fault.fault->of_processes() && !partitioning.contains(fault.fault)) continue;
    if (restarts_spare_instance(cluster, plan, fault)) continue;
    cut.merge(zones_of_nodes(cluster, fault.impact.cut));
  }
  std::vector<std::string> ordered;
  for (const Zone& zone : cluster.zones) {
    if (cut.erase(zone.name) > 0) ordered.push_back(zone.name);
  }
  return ordered;
}

// Returns whether the nodes are neither observed nor harmed. Network faults need an agent at one end.
bool is_out_of_reach(const Cluster& cluster, const Plan& plan, const NodeSet& nodes) {
  return std::ranges::none_of(nodes, [&](NodeId node) {
    const auto hits_it = [node](const ProcessStep& step) { return contains(step.nodes, node); };
    return cluster.nodes[node].has_agent() || std::ranges::any_of(plan.processes, hits_it);
  });
}

}  // namespace

Result<BlastRadius> measure_blast(const PlanInput& input, const Plan& plan, const std::vector<ResolvedFault>& faults,
                                  const FaultDemands& demands) {
  BlastRadius blast;
  blast.zones_cut = zones_cut(input.cluster, plan, faults, demands);
  blast.nodes_killed = killed_nodes(plan);
  add_harm_to_pods(input, plan, faults, demands, blast);
  add_harm_to_bystanders(input, plan, blast);

  std::vector<bool> impaired(plan.group_count(), false);
  for (const auto& [pair, list] : demands) {
    impaired[pair.first] = impaired[pair.second] = true;
    if (plan.is_external(std::max(pair.first, pair.second))) continue;
    const std::size_t receivers = plan.groups[pair.second].size();
    blast.pairs_impaired += plan.groups[pair.first].size() * (pair.first == pair.second ? receivers - 1 : receivers);
  }
  for (const ProcessStep& step : plan.processes) {
    for (const NodeId node : step.nodes) impaired[plan.schedules[node].group] = true;
  }
  for (NodeId node = 0; node < plan.schedules.size(); ++node) {
    if (impaired[plan.schedules[node].group]) blast.nodes_impaired.push_back(node);
  }
  if (!plan.schedules.empty()) blast.pairs_total = plan.schedules.size() * (plan.schedules.size() - 1);

  NodeSet known_voters;
  for (const SystemSpec& system : input.cluster.systems) {
    if (system.traits.voters == Voters::kNone) continue;
    ZQ_TRY(NodeSet voters, voters_of(input.cluster, system));
    for (const NodeId node : nodes_of_voters(plan.voters.at(system.name))) voters.insert(node);
    known_voters.insert(voters.begin(), voters.end());
    if (is_out_of_reach(input.cluster, plan, voters)) {
      blast.quorum_not_counted.push_back(system.name);
    } else if (loses_quorum(plan, system, plan.voters.at(system.name))) {
      blast.quorum_at_risk.push_back(system.name);
    }
  }
  // A node with the role "master" that votes in no [[system]] runs software that zonequake has no adapter for.
  NodeSet masters;
  for (NodeId node = 0; node < input.cluster.nodes.size(); ++node) {
    if (input.cluster.nodes[node].has_role("master")) masters.insert(node);
  }
  if (!std::ranges::includes(known_voters, masters) && !is_out_of_reach(input.cluster, plan, masters) &&
      loses_quorum(plan, SystemSpec{}, voters_on(input.cluster, masters))) {
    blast.quorum_at_risk.emplace_back("role:master");
  }
  return blast;
}

}  // namespace zq
