#include "results/store/recorded_context.h"

#include "results/verdict/busy_machine.h"

namespace zq {
namespace {

SelectedNames with_zones(const RecordedPlan::Selections& selections, std::span<const NodeRecord> nodes) {
  SelectedNames names{.zones = {}, .nodes = selections};
  for (const auto& [name, members] : selections) {
    std::set<std::string>& zones = names.zones[name];
    for (const NodeRecord& node : nodes) {
      if (members.contains(node.name)) zones.insert(node.zone);
    }
  }
  return names;
}

}  // namespace

JudgeContext recorded_context(const RunRecord& run, std::span<const PhaseRecord> phases) {
  JudgeContext context;
  context.variables = run.variables;
  context.uncertainty = Nanos{run.uncertainty_ns};
  for (const PhaseRecord& phase : phases) {
    if (!phase.from_mono_ns || !phase.until_mono_ns) continue;
    context.phases.push_back(
        {.name = phase.name, .from = mono_from_ns(*phase.from_mono_ns), .until = mono_from_ns(*phase.until_mono_ns)});
  }
  return context;
}

void add_selections(const RecordedPlan& plan, std::span<const NodeRecord> nodes, JudgeContext& context) {
  context.apps = plan.apps;
  for (const RecordedSystem& system : plan.systems) {
    if (system.promises.exits_by_design) context.exits_by_design.insert(system.name);
  }
  context.selected_nodes = plan.selections;
  context.selected_zones = with_zones(plan.selections, nodes).zones;
  for (const auto& [phase, selections] : plan.selections_in) context.selected_in[phase] = with_zones(selections, nodes);
}

void add_assumptions(const RecordedPlan& plan, const Experiment& experiment, JudgeContext& context) {
  context.assumptions = assumptions_by_variable(plan.settings);
  context.maxima = plausible_maxima(context.variables, plan.settings);
  for (const Phase& phase : experiment.phases) {
    if (!phase.lasts.empty()) context.lengths[phase.name] = phase.lasts;
  }
}

bool ran_short_of_cpu(const RunRecord& run, std::span<const PhaseRecord> phases, std::span<const Series> series) {
  const std::vector<PhaseWindow> windows = recorded_context(run, phases).phases;
  return windows.size() > 1 && was_short_of_cpu(series, windows[1].from, windows.back().until);
}

}  // namespace zq
