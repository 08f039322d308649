#include "controller/plan/plan_record.h"

#include <algorithm>

namespace zq {
namespace {

RecordedFault record_fault(const PlannedFault& fault, const Cluster& cluster) {
  RecordedFault recorded{.kind = fault.kind,
                         .phase = fault.phase,
                         .index = fault.index,
                         .packets = fault.packets,
                         .processes = fault.processes,
                         .nodes = names_in_plan(cluster, fault.nodes),
                         .hit = names_in_plan(cluster, fault.impact.harmed),
                         .requests = fault.requests,
                         .from_ns = fault.window.from.count(),
                         .until_ns = fault.window.until.count(),
                         .lost = fault.lost,
                         .is_partial = fault.impact.is_partial,
                         .degraded = fault.degraded,
                         .outage_ns = fault.outage.count()};
  for (const NodeSet& side : fault.sides) recorded.sides.push_back(names_in_plan(cluster, side));
  return recorded;
}

// The invariants of a stored run must not depend on the system files of the machine that reads it.
RecordedSystem record_system(const SystemSpec& system, const Plan& plan, const Cluster& cluster,
                             const ClusterSettings& settings) {
  const Promises& promises = system.traits.promises;
  std::vector<Voter> voters = plan.voters.contains(system.name) ? plan.voters.at(system.name) : std::vector<Voter>();
  // The verdict counts majorities. To need N voters is the same as to have 2N - 1, of which the others are never seen.
  const std::size_t total = voters.empty() ? 0 : std::max(voters.size(), 2 * voters_needed(voters) - 1);
  std::erase_if(voters, [](const Voter& voter) { return voter.state == Voter::State::kUnobserved; });
  RecordedSystem recorded{.name = system.name,
                          .voters = names_in_plan(cluster, nodes_of_voters(voters)),
                          .unobserved_voters = total - voters.size(),
                          .promises = promises,
                          .ports = system.ports(),
                          .may_lose_writes = promises.are_of_user || cluster.limits.lost_writes.value_or(false)};
  for (const DocumentedWeakness& weakness : promises.documented) {
    if (weakness.condition.is_met(settings, system.name)) recorded.documented.push_back(weakness);
  }
  return recorded;
}

std::vector<StoredSetting> record_settings(const ClusterSettings& settings) {
  std::vector<StoredSetting> list;
  for (const auto& [system, own] : settings) {
    std::map<SettingOrigins::value_type, std::vector<std::string>> users;
    for (const auto& [bound, origins] : own.bounds) {
      for (const auto& setting : origins) users[setting].push_back(bound);
    }
    for (const auto& [setting, bounds] : users) list.push_back({system, setting.first, setting.second, {}, bounds});
    for (const auto& [option, mode] : own.modes) list.push_back({system, option, mode.origin, mode.enabled});
  }
  return list;
}

std::map<std::string, std::vector<std::string>> record_selections(const std::map<std::string, NodeSet>& selections,
                                                                  const Cluster& cluster) {
  std::map<std::string, std::vector<std::string>> named;
  for (const auto& [name, nodes] : selections) named[name] = names_in_plan(cluster, nodes);
  return named;
}

}  // namespace

StoredPlan record_plan(const Plan& plan, const Cluster& cluster, const ClusterSettings& settings) {
  StoredPlan stored{.settings = record_settings(settings),
                    .services = plan.services,
                    .expects_outage = plan.expects_outage,
                    .apps = plan.apps,
                    .seed = plan.seed,
                    .selections = record_selections(plan.selections, cluster),
                    .blast = {plan.blast.zones_cut}};
  for (const PlannedFault& fault : plan.faults) stored.faults.push_back(record_fault(fault, cluster));
  for (const ProcessStep& step : plan.processes) {
    stored.steps.push_back({std::string(step.name()), names_in_plan(cluster, step.nodes), step.system, step.hook,
                            step.part, step.at, step.undo_at});
  }
  for (const SystemSpec& system : cluster.systems)
    stored.systems.push_back(record_system(system, plan, cluster, settings));
  for (const auto& [system, own] : settings) stored.maxima[system] = own.maxima;
  for (const PlannedPhase& phase : plan.phases)
    stored.phases.push_back({phase.name, record_selections(phase.selections, cluster)});
  for (auto group = static_cast<GroupId>(plan.groups.size()); group < plan.group_count(); ++group)
    stored.external_groups.push_back({group, plan.external_group(group).name});
  return stored;
}

}  // namespace zq
