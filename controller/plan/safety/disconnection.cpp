#include "controller/plan/safety/disconnection.h"

#include <algorithm>
#include <optional>

#include "agent/base/list.h"
#include "controller/plan/faults.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

// Returns the largest node group whose zones are not cut off, or else the largest of all; on a tie, the first.
GroupId whole_side(const Cluster& cluster, const Plan& plan) {
  const auto weight = [&](const std::vector<NodeId>& nodes) {
    const bool is_cut = std::ranges::any_of(
        nodes, [&](NodeId node) { return contains(plan.blast.zones_cut, cluster.nodes[node].zone); });
    return std::pair(!is_cut, nodes.size());
  };
  return static_cast<GroupId>(std::ranges::max_element(plan.groups, {}, weight) - plan.groups.begin());
}

// Returns the start of the first fault between two node groups, in either direction.
std::optional<Nanos> first_fault(const FaultDemands& demands, GroupId left, GroupId right) {
  std::optional<Nanos> first;
  for (const auto& pair : {std::pair(left, right), std::pair(right, left)}) {
    const auto found = demands.find(pair);
    if (found == demands.end()) continue;
    for (const FaultDemand& demand : found->second) {
      first = std::min(first.value_or(demand.window.from), demand.window.from);
    }
  }
  return first;
}

}  // namespace

Status plan_disconnection(const PlanInput& input, const FaultDemands& demands, Plan& plan) {
  if (!input.experiment.disconnects_agents) return {};
  plan.cuts_control = input.controller.has_value();
  const GroupId own = input.controller ? plan.schedules[*input.controller].group : whole_side(input.cluster, plan);
  std::optional<Nanos> first;
  for (GroupId group = 0; group < plan.groups.size(); ++group) {
    // If the controller runs on a node, a fault inside that node's group disconnects the group's other nodes too.
    if (group == own && !input.controller) continue;
    const auto from = first_fault(demands, own, group);
    if (!from) continue;
    for (const NodeId node : plan.groups[group]) {
      if (node == input.controller || !input.cluster.nodes[node].has_agent()) continue;
      plan.disconnected[node] = *from;
      first = std::min(first.value_or(*from), *from);
    }
  }
  for (const PlannedPhase& phase : plan.phases) {
    if (!first || phase.leaders.empty() || phase.led_at <= *first) continue;
    return fail(RefusalCode::kFaultNotEnforceable,
                "{}: with control = \"disconnected\", the controller cannot send {} the current leader "
                "when phase '{}' begins; put the faults that depend on a leader first, or remove "
                "'control'",
                input.experiment.path, input.cluster.nodes[plan.disconnected.begin()->first].name, phase.name);
  }
  return {};
}

}  // namespace zq
