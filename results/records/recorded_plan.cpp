#include "results/records/recorded_plan.h"

#include "results/records/stored_plan.h"

namespace zq {
namespace {

RecordedStep recorded_step(const StoredStep& stored) {
  RecordedStep step{.nodes = {stored.nodes.begin(), stored.nodes.end()},
                    .system = stored.system,
                    .at_ns = stored.at.count(),
                    .undo_at_ns = stored.undo_at.count()};
  if (const auto verb = find_process_verb(stored.what)) step.effect = facts_of(*verb).effect;
  return step;
}

ClusterSettings recorded_settings(StoredPlan& stored) {
  ClusterSettings settings;
  for (const StoredSetting& setting : stored.settings.value_or(std::vector<StoredSetting>())) {
    SystemSettings& system = settings[setting.system];
    if (setting.enabled) system.modes[setting.option] = {*setting.enabled, setting.origin};
    for (const std::string& bound : setting.bounds) system.bounds[bound][setting.option] = setting.origin;
  }
  for (auto& [system, own] : settings) own.maxima = stored.maxima[system];
  return settings;
}

RecordedPlan::Selections recorded_selections(const std::map<std::string, std::vector<std::string>>& stored) {
  RecordedPlan::Selections selections;
  for (const auto& [name, nodes] : stored) selections[name] = {nodes.begin(), nodes.end()};
  return selections;
}

}  // namespace

RecordedPlan RecordedPlan::parse(const std::string& text) {
  RecordedPlan plan;
  StoredPlan stored = StoredPlan::read(text, plan.unreadable);
  plan.faults = std::move(stored.faults);
  for (const StoredStep& step : stored.steps) plan.steps.push_back(recorded_step(step));
  // A system would be blamed for what the unread faults did, or for what it never promised.
  if (plan.unreadable.empty()) plan.systems = std::move(stored.systems);
  plan.selections = recorded_selections(stored.selections);
  for (const StoredPhase& phase : stored.phases) {
    if (!phase.selections.empty()) plan.selections_in[phase.name] = recorded_selections(phase.selections);
  }
  for (const StoredGroup& external : stored.external_groups) plan.external_groups[external.group] = external.name;
  plan.zones_cut = {stored.blast.zones_cut.begin(), stored.blast.zones_cut.end()};
  plan.has_settings = stored.settings.has_value();
  plan.settings = recorded_settings(stored);
  plan.services = std::move(stored.services);
  plan.expects_outage = stored.expects_outage;
  plan.seed = stored.seed;
  plan.apps = std::move(stored.apps);
  return plan;
}

}  // namespace zq
