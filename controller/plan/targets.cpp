#include "controller/plan/targets.h"

#include <fmt/format.h>

#include <algorithm>

#include "controller/plan/faults.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

// Returns, by phase, the [select] names that the active faults use, directly or through other entries.
std::vector<std::set<std::string>> names_in_force(const Experiment& experiment) {
  const std::vector<Phase>& phases = experiment.phases;
  std::vector<std::set<std::string>> names(phases.size());
  for (std::size_t first = 0; first < phases.size(); ++first) {
    for (const Fault& fault : phases[first].faults) {
      std::size_t last = first;
      while (!fault.through.empty() && phases[last].name != fault.through && last + 1 < phases.size()) {
        ++last;
      }
      for (const Selector* selector : selectors_of(fault)) {
        for (const std::string& name : selector->referenced_names()) {
          for (std::size_t phase = first; phase <= last; ++phase) names[phase].insert(name);
        }
      }
    }
  }
  for (std::set<std::string>& in_phase : names) {
    // A [select] entry refers only to earlier entries, so one backward pass is enough.
    for (auto entry = experiment.select.rbegin(); entry != experiment.select.rend(); ++entry) {
      if (!in_phase.contains(entry->name)) continue;
      for (std::string& part : entry->selector.referenced_names()) in_phase.insert(std::move(part));
    }
  }
  return names;
}

class SelectionResolver {
 public:
  explicit SelectionResolver(const PlanInput& input) : input_(input), in_force_(names_in_force(input.experiment)) {}

  Result<std::vector<PhaseTargets>> run() {
    std::vector<PhaseTargets> targets(in_force_.size());
    if (targets.empty()) return targets;
    // The baseline phase has no faults, so it uses the selections of the next phase.
    const std::size_t first = std::min<std::size_t>(1, targets.size() - 1);
    for (std::size_t phase = first; phase < targets.size(); ++phase) {
      if (phase > first) {
        targets[phase].selections = targets[phase - 1].selections;
        targets[phase].places = targets[phase - 1].places;
      }
      ZQ_RETURN_IF_ERROR(look_up(phase, phase == first, targets[phase]));
    }
    targets.front().selections = targets[first].selections;
    targets.front().places = targets[first].places;
    return targets;
  }

 private:
  Status look_up(std::size_t phase, bool all, PhaseTargets& targets) const {
    const bool is_queried = queries_leader(phase);
    for (const NamedSelector& entry : input_.experiment.select) {
      const auto parts = entry.selector.referenced_names();
      const bool made_anew =
          std::ranges::any_of(parts, [&](const std::string& part) { return targets.looked_up.contains(part); });
      const bool dynamic =
          entry.selector.is_dynamic() && (all || begins(entry.name, phase) || (is_queried && is_idle(entry.name)));
      if (!all && !made_anew && !dynamic) continue;
      ZQ_TRY(auto found, resolve_in_phase(input_, phase, entry.selector, targets));
      if (found.nodes.empty() && !found.places.outside) {
        return fail(RefusalCode::kWrongSelection,
                    "{}: the [select] entry '{}' = '{}' is empty in cluster {}; select at least one "
                    "node, or remove it",
                    entry.selector.position().to_string(), entry.name, entry.selector.text(), input_.cluster.name);
      }
      targets.selections.insert_or_assign(entry.name, std::move(found.nodes));
      targets.places.insert_or_assign(entry.name, std::move(found.places));
      if (dynamic || made_anew) targets.looked_up.insert(entry.name);
    }
    return {};
  }

  [[nodiscard]] bool begins(const std::string& name, std::size_t phase) const {
    return in_force_[phase].contains(name) && !in_force_[phase - 1].contains(name);
  }
  // Returns whether no fault uses the selection.
  [[nodiscard]] bool is_idle(const std::string& name) const {
    return std::ranges::none_of(in_force_, [&](const auto& names) { return names.contains(name); });
  }
  [[nodiscard]] bool queries_leader(std::size_t phase) const {
    const auto is_dynamic = [](const Fault& fault) {
      return std::ranges::any_of(selectors_of(fault), &Selector::is_dynamic);
    };
    return std::ranges::any_of(input_.experiment.phases[phase].faults, is_dynamic) ||
           std::ranges::any_of(input_.experiment.select, [&](const NamedSelector& entry) {
             return phase > 0 && entry.selector.is_dynamic() && begins(entry.name, phase);
           });
  }

  const PlanInput& input_;
  const std::vector<std::set<std::string>> in_force_;  // by phase
};

}  // namespace

Result<NodeSet> possible_leaders(const Cluster& cluster, const SystemSpec& system) {
  ZQ_TRY(NodeSet voters, voters_of(cluster, system));
  if (!voters.empty()) return voters;
  // A system without voters, such as a scheduler, still has a leader, which can be any of its nodes.
  return system.nodes.resolve(cluster, {}, nullptr);
}

Result<std::vector<PhaseTargets>> resolve_selections(const PlanInput& input) { return SelectionResolver(input).run(); }

Result<ResolvedSelector> resolve_in_phase(const PlanInput& input, std::size_t phase, const Selector& selector,
                                          PhaseTargets& targets) {
  // The leader is queried once per phase, so that all faults of the phase target the same node.
  LiveCluster live{.leader = [&](const std::string& system) -> Result<NodeId> {
    if (const auto known = targets.leaders.find(system); known != targets.leaders.end()) {
      return known->second;
    }
    const bool was_queried = phase < input.leaders.size() && input.leaders[phase].contains(system);
    ZQ_TRY(const NodeId leader,
           was_queried ? Result<NodeId>(input.leaders[phase].at(system)) : input.live->leader(system));
    targets.leaders.emplace(system, leader);
    return leader;
  }};
  for (const auto& [name, voters] : input.voters) live.voters[name] = nodes_of_voters(voters);
  if (input.pods.placement) live.app_nodes = input.pods.placement->app_nodes();
  const LiveCluster* const leaders = input.live == nullptr ? nullptr : &live;
  ResolvedSelector found;
  ZQ_TRY(found.nodes, selector.resolve(input.cluster, targets.selections, leaders));
  ZQ_TRY(found.places, selector.resolve_places(input.cluster, targets.selections, targets.places, leaders));
  return found;
}

Nanos first_use(const Phase& phase, const PlannedPhase& planned, const PhaseTargets& targets) {
  const auto is_looked_up = [&](const auto& name) { return targets.looked_up.contains(name); };
  std::optional<Nanos> first;
  for (const Fault& fault : phase.faults) {
    const bool depends = std::ranges::any_of(selectors_of(fault), [&](const Selector* selector) {
      return selector->is_dynamic() || std::ranges::any_of(selector->referenced_names(), is_looked_up);
    });
    if (depends) first = std::min(first.value_or(fault.after), fault.after);
  }
  return planned.from + first.value_or(Nanos{0});
}

Result<std::string> find_moved_target(const PlanInput& input, std::size_t phase) {
  PlanInput now = input;
  now.leaders.resize(std::min(phase, now.leaders.size()));
  ZQ_TRY(std::vector<PhaseTargets> planned, resolve_selections(input));
  ZQ_TRY(std::vector<PhaseTargets> found, resolve_selections(now));
  const auto describe = [&](std::string_view what, const NodeSet& before, const NodeSet& after) {
    return fmt::format("{} resolved to {} when phase '{}' was planned, but to {} when it began", what,
                       list_nodes(input.cluster, before, kNodesShown), input.experiment.phases[phase].name,
                       list_nodes(input.cluster, after, kNodesShown));
  };
  for (const NamedSelector& entry : input.experiment.select) {
    const NodeSet& before = planned[phase].selections.at(entry.name);
    const NodeSet& after = found[phase].selections.at(entry.name);
    if (before == after) continue;
    return describe(fmt::format("the selection '{}' = \"{}\"", entry.name, entry.selector.text()), before, after);
  }
  for (const Fault& fault : input.experiment.phases[phase].faults) {
    for (const Selector* selector : selectors_of(fault)) {
      if (!selector->is_dynamic()) continue;
      ZQ_TRY(const auto before, resolve_in_phase(input, phase, *selector, planned[phase]));
      ZQ_TRY(const auto after, resolve_in_phase(now, phase, *selector, found[phase]));
      if (before.nodes != after.nodes) {
        return describe(fmt::format("\"{}\"", selector->text()), before.nodes, after.nodes);
      }
    }
  }
  return std::string();
}

}  // namespace zq
