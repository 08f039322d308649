#include "controller/plan/faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>

#include "agent/base/list.h"
#include "experiments/format/experiment/fault_parse.h"
#include "experiments/format/experiment/process_target.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

constexpr std::size_t kMaxChoices = 10'000;  // combinations of leaders of several systems

Result<ResolvedSelector> resolve_side(const PlanInput& input, std::size_t phase, const Selector& selector,
                                      PhaseTargets& targets, const Fault& fault) {
  if (selector.empty()) {
    return fail(RefusalCode::kWrongSelection, "{}: the fault names no nodes on one of its sides",
                fault.position.to_string());
  }
  ZQ_TRY(ResolvedSelector side, resolve_in_phase(input, phase, selector, targets));
  const NodeSet& nodes = side.nodes;
  if (side.places.outside && fault.of_processes()) {
    return fail(RefusalCode::kFaultNotEnforceable,
                "{}: cannot act on the processes of 'outside', which stands for addresses outside the cluster; use it "
                "as a side of "
                "a partition instead",
                selector.position().to_string());
  }
  if (nodes.empty() && !side.places.outside) {
    return fail(RefusalCode::kWrongSelection, "{}: '{}' selects no node of cluster {}; a fault needs at least one",
                selector.position().to_string(), selector.text(), input.cluster.name);
  }
  if (!nodes.empty() && *nodes.rbegin() >= input.cluster.nodes.size()) {
    return fail(ErrorCode::kInternal, "{}: '{}' selects node {} of {}", selector.position().to_string(),
                selector.text(), *nodes.rbegin(), input.cluster.nodes.size());
  }
  return side;
}

Status check_apart(const PlanInput& input, const Fault& fault, const Selector& selector, const NodeSet& nodes,
                   const Selector& other, const NodeSet& other_nodes) {
  std::vector<NodeId> both;
  std::ranges::set_intersection(nodes, other_nodes, std::back_inserter(both));
  if (both.empty()) return {};
  return fail(RefusalCode::kWrongSelection,
              "{}: the sides '{}' and '{}' share {}; a fault needs two sides without a common node",
              fault.position.to_string(), selector.text(), other.text(), list_nodes(input.cluster, both, 5));
}

// Rejects a fault on a network in which one of its nodes has no address, since no packet would match.
Status check_network(const Cluster& cluster, const Fault& fault, const NodeSet& nodes) {
  for (const NodeId id : nodes) {
    const Node& node = cluster.nodes[id];
    if (fault.scope.network <= node.networks()) continue;
    return fail(
        RefusalCode::kWrongSelection,
        "{}: the fault targets network {}, but node '{}' has no address in it; in the cluster file, give the node "
        "one address per network, in the same order on every node",
        fault.position.to_string(), fault.scope.network, node.name);
  }
  return {};
}

// Resolves each side of the fault to its nodes (`sides`) and to its addresses that belong to no node (`places`).
Status resolve_sides(const PlanInput& input, PhaseTargets& targets, ResolvedFault& resolved) {
  const Fault& fault = *resolved.fault;
  const std::vector<const Selector*> selectors = selectors_of(fault);
  std::vector<NodeSet>& sides = resolved.sides;
  for (const Selector* selector : selectors) {
    ZQ_TRY(auto side, resolve_side(input, resolved.phase, *selector, targets, fault));
    for (std::size_t i = 0; i < sides.size(); ++i) {
      ZQ_RETURN_IF_ERROR(check_apart(input, fault, *selectors[i], sides[i], *selector, side.nodes));
    }
    ZQ_RETURN_IF_ERROR(check_network(input.cluster, fault, side.nodes));
    sides.push_back(std::move(side.nodes));
    resolved.places.push_back(std::move(side.places));
  }
  if (const Node* const server = input.cluster.find_node(fault.server)) {
    resolved.server = static_cast<NodeId>(server - input.cluster.nodes.data());
    sides[0].erase(*resolved.server);
    sides.push_back({*resolved.server});
    resolved.places.emplace_back();
  }
  // The packets between a pod and a name server on its own node pass no gate.
  if (fault.kind == FaultKind::kDns && input.cluster.workload_traits().routes_requests) {
    return fail(RefusalCode::kFaultNotEnforceable,
                "{}: cannot take DNS from {}s, which may use a name server on their own node; partition or stop the "
                "name servers instead",
                fault.position.to_string(), input.cluster.workload_traits().unit);
  }
  if (!fault.of_processes()) return {};
  auto chosen = process_nodes(input.cluster, fault, sides[0]);
  if (!chosen) {
    return std::unexpected(std::move(chosen).error().with_context(fault.position.to_string()));
  }
  sides[0] = *std::move(chosen);
  return {};
}

Result<Window> window_of(const Fault& fault, std::size_t index, const std::vector<PlannedPhase>& phases) {
  const PlannedPhase& phase = phases[index];
  if (fault.after >= phase.until - phase.from) {
    return fail(RefusalCode::kWrongTiming,
                "{}: the fault begins {} after the start of phase '{}', which lasts only {}; "
                "shorten 'after' or lengthen the phase",
                fault.position.to_string(), format_duration(fault.after), phase.name,
                format_duration(phase.until - phase.from));
  }
  Window window{phase.from + fault.after, phase.until};
  if (fault.kind == FaultKind::kProcesses && !facts_of(fault.verb).undo) {
    window.until = window.from;
  } else if (fault.lasts) {
    window.until = window.from + *fault.lasts;
    if (window.until > phase.until) {
      return fail(RefusalCode::kWrongTiming,
                  "{}: the fault lasts {}, but phase '{}' ends {} after its start; shorten 'lasts', or "
                  "replace it with through = \"LATER-PHASE\"",
                  fault.position.to_string(), format_duration(*fault.lasts), phase.name,
                  format_duration(phase.until - window.from));
    }
  } else if (!fault.through.empty()) {
    const auto last = std::ranges::find(phases.begin() + static_cast<std::ptrdiff_t>(index), phases.end(),
                                        fault.through, &PlannedPhase::name);
    if (last == phases.end()) {
      return fail(RefusalCode::kWrongTiming, "{}: there is no later phase '{}'", fault.position.to_string(),
                  fault.through);
    }
    window.until = last->until;
  }
  if (!fault.server.empty()) window.until = phase.until;
  if (fault.failover && window.until + fault.failover->lingers() > phase.until) {
    return fail(RefusalCode::kWrongTiming,
                "{}: phase '{}' ends before the old answer for the store's name has expired; make it {} longer than "
                "the fault's 'lasts'",
                fault.position.to_string(), phase.name, format_duration(fault.failover->lingers()));
  }
  return window;
}

std::vector<std::string> requested_keys(const Impairment& impairment) {
  std::vector<std::string> keys;
  if (impairment.delay > Nanos{0}) keys.emplace_back("delay");
  if (impairment.loss.expected() > 0) keys.emplace_back("loss");
  for_each_field([&](const auto& field) {
    if (field.means != Means::kDelay && field.set_in(impairment)) keys.emplace_back(field.key);
  });
  return keys;
}

}  // namespace

Result<std::vector<ResolvedFault>> resolve_faults(const PlanInput& input, const std::vector<PlannedPhase>& phases,
                                                  std::vector<PhaseTargets>& targets) {
  std::vector<ResolvedFault> faults;
  for (std::size_t phase = 0; phase < phases.size(); ++phase) {
    for (const Fault& fault : input.experiment.phases[phase].faults) {
      ResolvedFault resolved{.phase = phase, .fault = &fault, .sides = {}, .window = {}};
      ZQ_RETURN_IF_ERROR(resolve_sides(input, targets[phase], resolved));
      ZQ_TRY(resolved.window, window_of(fault, phase, phases));
      auto scope = resolve_scope(input.cluster, input.experiment, input.pods, fault);
      if (!scope) return std::unexpected(std::move(scope).error().with_context(fault.position.to_string()));
      resolved.scope = *std::move(scope);
      resolved.impact = impact_of(input.cluster, resolved);
      faults.push_back(std::move(resolved));
    }
  }
  return faults;
}

std::vector<ResolvedFault> with_any_leader(const PlanInput& input, const std::vector<PlannedPhase>& phases,
                                           const std::vector<PhaseTargets>& targets,
                                           std::vector<ResolvedFault> faults) {
  std::map<std::string, std::vector<NodeId>> candidates;  // by system
  std::size_t choices = 1;
  for (const PhaseTargets& of_phase : targets) {
    for (const auto& [system, leader] : of_phase.leaders) {
      if (candidates.contains(system)) continue;
      const auto nodes = possible_leaders(input.cluster, *find_system_by(input.cluster, system).value());
      if (!nodes || nodes->empty()) continue;
      candidates[system].assign(nodes->begin(), nodes->end());
      choices = std::min(choices * nodes->size(), kMaxChoices);
    }
  }
  if (candidates.empty()) return faults;
  for (std::size_t choice = 0; choice < choices; ++choice) {
    const LiveCluster live{.leader = [&](const std::string& system) -> Result<NodeId> {
      std::size_t rest = choice;
      for (const auto& [name, nodes] : candidates) {
        if (name == system) return nodes[rest % nodes.size()];
        rest /= nodes.size();
      }
      return input.live->leader(system);
    }};
    const PlanInput other{.cluster = input.cluster,
                          .experiment = input.experiment,
                          .variables = {},
                          .live = &live,
                          .voters = input.voters};
    auto there = resolve_selections(other);
    if (!there) continue;  // [select] cannot be resolved if this node leads
    if (auto more = resolve_faults(other, phases, *there)) std::ranges::move(*more, std::back_inserter(faults));
  }
  return faults;
}

std::vector<PlannedFault> describe_faults(const PlanInput& input, const std::vector<ResolvedFault>& faults) {
  std::vector<PlannedFault> all;
  for (const ResolvedFault& resolved : faults) {
    const Fault& fault = *resolved.fault;
    const Phase& phase = input.experiment.phases[resolved.phase];
    PlannedFault& planned = all.emplace_back();
    planned.kind = kind_name(fault);
    planned.phase = phase.name;
    planned.index = static_cast<std::size_t>(&fault - phase.faults.data());
    planned.processes = fault.of_processes();
    planned.packets = !planned.processes || fault.kind == FaultKind::kZoneDown;
    planned.window = resolved.window;
    planned.impact = resolved.impact;
    if (fault.failover)
      planned.outage = fault.lasts.value_or(resolved.window.until - resolved.window.from) + fault.failover->lingers();
    if (!fault.inside || resolved.server) planned.sides = resolved.sides;
    for (const NodeSet& side : resolved.sides) planned.nodes.insert(side.begin(), side.end());
    for (const Impairment& impairment : fault.impairments) {
      for (const std::string& key : requested_keys(impairment)) add_once(planned.requests, key);
    }
    if (fault.cross_section_bps > 0) add_once(planned.requests, std::string("rate"));
  }
  return all;
}

void for_each_direction(const ResolvedFault& fault,
                        const std::function<void(std::size_t from, std::size_t to)>& visit) {
  if (fault.fault->of_processes()) return;
  if (fault.fault->inside) return visit(0, 0);
  if (fault.fault->kind == FaultKind::kOneWay || fault.fault->one_way) {
    return visit(0, 1);
  }
  for (std::size_t from = 0; from < fault.sides.size(); ++from) {
    for (std::size_t to = 0; to < fault.sides.size(); ++to) {
      if (from != to) visit(from, to);
    }
  }
}

std::set<std::string> zones_of_nodes(const Cluster& cluster, const NodeSet& nodes) {
  std::set<std::string> zones;
  for (const NodeId node : nodes) zones.insert(cluster.nodes[node].zone);
  return zones;
}

std::string name_group(const Cluster& cluster, const Plan& plan, GroupId group, std::size_t limit) {
  return plan.is_external(group) ? plan.external_group(group).name : list_nodes(cluster, plan.groups[group], limit);
}

std::string list_names(const std::vector<std::string>& names, std::size_t limit) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i == limit) return text + fmt::format(" and {} more", names.size() - limit);
    if (i > 0) text += ", ";
    text += names[i];
  }
  return text;
}

}  // namespace zq
