#include "controller/plan/plan_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "controller/plan/flatten.h"
#include "controller/plan/safety/limits.h"

namespace zq {

namespace {

using nlohmann::json;

json names(const Cluster& cluster, const auto& nodes) {
  json list = json::array();
  for (const NodeId node : nodes) list.push_back(cluster.nodes[node].name);
  return list;
}

json ports_json(const std::vector<PortRange>& ranges) {
  json list = json::array();
  for (const PortRange& range : ranges) list.push_back({range.first, range.last});
  return list;
}

// Writes only the fields that restrict which packets a fault matches, so {} means all packets.
json scope_json(const Scope& scope) {
  json object = json::object();
  if (scope.protocol != 0) object["protocol"] = scope.protocol;
  if (!scope.ports.empty()) object["ports"] = ports_json(scope.ports);
  if (!scope.source_ports.empty()) object["source_ports"] = ports_json(scope.source_ports);
  if (!scope.destination_ports.empty()) {
    object["destination_ports"] = ports_json(scope.destination_ports);
  }
  if (scope.network != 0) object["network"] = scope.network;
  if (scope.pod_set != 0) object["pods"] = scope.pods;
  if (scope.larger_than != 0) object["larger_than"] = scope.larger_than;
  return object;
}

json segment_json(const FaultSegment& segment) {
  json object = {{"from_ns", segment.window.from.count()},
                 {"until_ns", segment.window.until.count()},
                 {"scope", scope_json(segment.scope)}};
  if (segment.period > Nanos{0}) {
    object["period_ns"] = segment.period.count();
    object["on_ns"] = segment.on.count();
  }
  object["treatment"] = to_string(segment.treatment);
  if (segment.treatment == Treatment::kImpair) object["impairment"] = segment.impairment;
  if (segment.to_many) object["to_many"] = true;
  return object;
}

// Returns the fault schedule's entries whose peers are external groups, or those whose peers are nodes.
json entries_json(const Plan& plan, const NodeSchedule& schedule, bool external) {
  json list = json::array();
  for (const ScheduleEntry& entry : schedule.entries) {
    if (plan.is_external(entry.peer) != external) continue;
    json segments = json::array();
    for (const FaultSegment& segment : entry.segments) segments.push_back(segment_json(segment));
    json windows = json::array();
    for (const Window& window : cut_windows(entry.segments)) {
      windows.push_back({{"from_ns", window.from.count()}, {"until_ns", window.until.count()}});
    }
    list.push_back({{"direction", to_string(entry.direction)},
                    {"peer", entry.peer},
                    {"segments", std::move(segments)},
                    {"windows", std::move(windows)}});
  }
  return list;
}

// Omits the values of a custom distribution table, which can be large.
json impairments_json(const std::vector<Impairment>& impairments) {
  json list = json::array();
  for (const Impairment& impairment : impairments) {
    json& object = list.emplace_back(json{{"text", to_string(impairment)},
                                          {"distribution", to_string(impairment.distribution)},
                                          {"loss",
                                           {{"model", to_string(impairment.loss.kind)},
                                            {"parameters", impairment.loss.parameters},
                                            {"expected", impairment.loss.expected()}}}});
    for_each_field([&](const auto& field) { object[std::string(field.name)] = to_number(impairment.*field.member); });
  }
  return list;
}

json processes_json(const Plan& plan, const Cluster& cluster) {
  json list = json::array();
  for (const ProcessStep& step : plan.processes) {
    list.push_back({{"what", step.name()},
                    {"nodes", names(cluster, step.nodes)},
                    {"system", step.system},
                    {"hook", step.hook},
                    {"at_ns", step.at.count()},
                    {"undo_at_ns", step.undo_at.count()}});
    if (!step.part.empty()) list.back()["part"] = step.part;
  }
  return list;
}

json faults_json(const Plan& plan, const Cluster& cluster) {
  json list = json::array();
  for (const PlannedFault& fault : plan.faults) {
    json sides = json::array();
    for (const NodeSet& side : fault.sides) sides.push_back(names(cluster, side));
    list.push_back({{"kind", fault.kind},
                    {"phase", fault.phase},
                    {"index", fault.index},
                    {"packets", fault.packets},
                    {"processes", fault.processes},
                    {"nodes", names(cluster, fault.nodes)},
                    {"hit", names(cluster, fault.impact.harmed)},
                    {"sides", std::move(sides)},
                    {"requests", fault.requests},
                    {"from_ns", fault.window.from.count()},
                    {"until_ns", fault.window.until.count()}});
    if (!fault.lost.empty()) list.back()["lost"] = fault.lost;
    if (!fault.degraded.empty()) list.back()["degraded"] = fault.degraded;
    if (fault.impact.is_partial) list.back()["is_partial"] = true;
  }
  return list;
}

json planned_services_json(const Plan& plan) {
  json list = json::array();
  for (const PlannedService& service : plan.services) {
    json clients = json::array();
    for (const PlannedClient& client : service.clients) {
      clients.push_back({{"node", client.node},
                         {"zone", client.zone},
                         {"fresh_rate", client.fresh_rate},
                         {"kept_rate", client.kept_rate},
                         {"sessions", client.sessions}});
    }
    list.push_back({{"name", service.name},
                    {"target", service.target},
                    {"recover_within_ns", service.objective.recover_within.count()},
                    {"rejoin_within_ns", service.objective.rejoin_within.count()},
                    {"success", service.objective.success},
                    {"timeout_ns", service.objective.timeout.count()},
                    {"has_steps", service.has_steps},
                    {"checks_writes", service.checks_writes},
                    {"clients", std::move(clients)}});
    if (service.only_connects) list.back()["only_connects"] = true;
    if (service.allowed_loss) list.back()["allowed_loss_ns"] = service.allowed_loss->count();
  }
  return list;
}

json planned_apps_json(const Plan& plan) {
  json list = json::array();
  for (const PlannedApp& app : plan.apps) {
    list.push_back({{"name", app.name},
                    {"kind", app.kind},
                    {"is_replaced", app.is_replaced},
                    {"is_per_node", app.is_per_node},
                    {"services", app.services},
                    {"must_return", app.must_return},
                    {"has_own_requests", app.has_own_requests},
                    {"has_sole_service", app.has_sole_service},
                    {"needs_majority", app.needs_majority},
                    {"stand_ins", app.stand_ins},
                    {"namespace", app.name_space},
                    {"recover_within_ns", app.recover_within.count()},
                    {"return_within_ns", app.return_within.count()}});
    if (!app.baseline_failure.empty()) list.back()["baseline_failure"] = app.baseline_failure;
    if (app.has_health_check) list.back()["has_health_check"] = true;
    if (app.is_shared) list.back()["is_shared"] = true;
    if (!app.stale_balancers.empty()) list.back()["stale_balancers"] = app.stale_balancers;
    if (app.replace_within) list.back()["replace_within_ns"] = app.replace_within->count();
    if (app.no_requests) list.back()["no_requests"] = kNoRequestsNames.at(static_cast<std::size_t>(*app.no_requests));
  }
  return list;
}

json settings_json(const ClusterSettings& settings) {
  json list = json::array();
  const auto add = [&](const std::string& system, const std::string& option, SettingOrigin origin) -> json& {
    const std::string_view name = kSettingOriginNames[static_cast<std::size_t>(origin)];
    return list.emplace_back(json{{"system", system}, {"option", option}, {"origin", name}});
  };
  for (const auto& [system, own] : settings) {
    std::map<SettingOrigins::value_type, std::vector<std::string>> users;
    for (const auto& [bound, origins] : own.bounds) {
      for (const auto& setting : origins) users[setting].push_back(bound);
    }
    for (const auto& [setting, bounds] : users) add(system, setting.first, setting.second)["bounds"] = bounds;
    for (const auto& [option, mode] : own.modes) add(system, option, mode.origin)["enabled"] = mode.enabled;
  }
  return list;
}

json maxima_json(const ClusterSettings& settings) {
  json by_system = json::object();
  for (const auto& [system, own] : settings) by_system[system] = own.maxima;
  return by_system;
}

// The invariants of a stored run must not depend on the system files of the machine that reads it.
json systems_json(const Plan& plan, const Cluster& cluster, const ClusterSettings& settings) {
  json list = json::array();
  for (const SystemSpec& system : cluster.systems) {
    const Promises& promises = system.traits.promises;
    json documented = json::array();
    for (const DocumentedWeakness& weakness : promises.documented) {
      if (!weakness.condition.is_met(settings, system.name)) continue;
      json versions = json::array();
      for (const VersionRange& range : weakness.versions.ranges)
        versions.push_back({{"from", range.from}, {"until", range.until}});
      documented.push_back({{"code", to_string(weakness.invariant)},
                            {"reason", weakness.reason},
                            {"versions", versions},
                            {"when", kDocumentedWhenNames[static_cast<std::size_t>(weakness.when)]},
                            {"lag_ns", weakness.lag.count()}});
      if (weakness.max_writes) documented.back()["max_writes"] = *weakness.max_writes;
      if (weakness.max_time) documented.back()["max_time_ns"] = weakness.max_time->count();
    }
    std::vector<Voter> voters = plan.voters.contains(system.name) ? plan.voters.at(system.name) : std::vector<Voter>();
    // The verdict counts majorities. To need N voters is the same as to have 2N - 1, of which the others are never
    // seen.
    const std::size_t total = voters.empty() ? 0 : std::max(voters.size(), 2 * voters_needed(voters) - 1);
    std::erase_if(voters, [](const Voter& voter) { return voter.state == Voter::State::kUnobserved; });
    list.push_back({{"name", system.name},
                    {"ports", system.ports()},
                    {"voters", names(cluster, nodes_of_voters(voters))},
                    {"unobserved_voters", total - voters.size()},
                    {"consistency", kConsistencyNames[static_cast<std::size_t>(promises.consistency)]},
                    {"watches", kWatchesNames[static_cast<std::size_t>(promises.watches)]},
                    {"exits_by_design", promises.exits_by_design},
                    {"may_lose_writes", promises.are_of_user || cluster.limits.lost_writes.value_or(false)},
                    {"documented", std::move(documented)}});
  }
  return list;
}

json selections_json(const std::map<std::string, NodeSet>& selections, const Cluster& cluster) {
  json object = json::object();
  for (const auto& [name, nodes] : selections) object[name] = names(cluster, nodes);
  return object;
}

json phases_json(const Plan& plan, const Cluster& cluster) {
  json list = json::array();
  for (const PlannedPhase& phase : plan.phases) {
    json& object = list.emplace_back(json{{"name", phase.name},
                                          {"from_ns", phase.from.count()},
                                          {"until_ns", phase.until.count()},
                                          {"down", names(cluster, phase.down)},
                                          {"kill_after_ns", phase.kill_after.count()}});
    if (!phase.leaders.empty()) {
      json& leaders = object["leaders"] = json::object();
      for (const auto& [system, node] : phase.leaders) leaders[system] = cluster.nodes[node].name;
    }
    if (!phase.selections.empty()) {
      object["selections"] = selections_json(phase.selections, cluster);
    }
  }
  return list;
}

json limits_json(const Plan& plan, const Cluster& cluster) {
  const EffectiveLimits limits = limits_of(cluster);
  const PartitionThreshold& threshold = plan.threshold;
  return {{"max_zones_cut", limits.max_zones_cut},
          {"quorum_loss", limits.quorum_loss},
          {"node_kills", limits.node_kills},
          {"evictions", limits.evictions},
          {"partition_threshold",
           {{"loss", threshold.loss}, {"rate_bps", threshold.rate_bps}, {"delay_ns", threshold.delay.count()}}}};
}

json blast_json(const BlastRadius& blast, const Cluster& cluster) {
  json document = {{"zones_cut", blast.zones_cut},
                   {"nodes_impaired", names(cluster, blast.nodes_impaired)},
                   {"pairs_impaired", blast.pairs_impaired},
                   {"pairs_total", blast.pairs_total},
                   {"nodes_killed", names(cluster, blast.nodes_killed)},
                   {"evicting", blast.evicting},
                   {"quorum_not_counted", blast.quorum_not_counted},
                   {"quorum_at_risk", blast.quorum_at_risk}};
  if (!blast.other_namespaces.empty()) document["other_namespaces"] = blast.other_namespaces;
  if (blast.eviction) document["evicts_after_ns"] = blast.eviction->safe_for.count();
  return document;
}

}  // namespace

std::string plan_to_json(const Plan& plan, const Cluster& cluster, const ClusterSettings& settings) {
  json groups = json::array();
  for (std::size_t group = 0; group < plan.groups.size(); ++group) {
    const NodeSchedule& schedule = plan.schedules[plan.groups[group].front()];
    groups.push_back({{"group", group},
                      {"nodes", names(cluster, plan.groups[group])},
                      {"has_agent", schedule.has_agent},
                      {"schedule", entries_json(plan, schedule, false)},
                      {"external_schedule", entries_json(plan, schedule, true)}});
  }
  json externals = json::array();
  for (const ExternalGroup& external : plan.externals) {
    externals.push_back({{"group", plan.groups.size() + externals.size()}, {"name", external.name}});
  }
  json address_map = json::array();
  for (const MappedPrefix& entry : plan.address_map) {
    json& listed = address_map.emplace_back(json{{"prefix", entry.prefix.to_string()}, {"group", entry.group}});
    if (entry.network > 1) listed["network"] = entry.network;
  }
  json targets = json::object();
  for (const NodeSchedule& schedule : plan.schedules) {
    targets[cluster.nodes[schedule.node].name] = names(cluster, schedule.path_targets);
  }
  json untreated = json::array();
  for (const auto& [from, to, why] : plan.untreated) {
    untreated.push_back({{"from", from}, {"to", to}, {"why", why}});
  }
  json environment = json::array();
  if (cluster.testbed) {
    for (const TestbedLink& link : cluster.testbed->links) {
      environment.push_back({{"between", {link.a, link.b}}, {"impairment", to_string(link.impairment)}});
    }
  }
  json exempt = json::array();
  for (const Exemption& exemption : cluster.exempt) exempt.push_back(exemption.to_string());
  json disconnected = json::object();
  for (const auto& [node, from] : plan.disconnected) disconnected[cluster.nodes[node].name] = from.count();
  json document = {{"cluster", cluster.name},
                   {"groups", std::move(groups)},
                   {"external_groups", std::move(externals)},
                   {"address_map", std::move(address_map)},
                   {"path_targets", std::move(targets)},
                   {"impairments", impairments_json(plan.impairments)},
                   {"untreated_multicast", std::move(untreated)},
                   {"exempt", std::move(exempt)},
                   {"phases", phases_json(plan, cluster)},
                   {"faults", faults_json(plan, cluster)},
                   {"systems", systems_json(plan, cluster, settings)},
                   {"settings", settings_json(settings)},
                   {"plausible_maxima", maxima_json(settings)},
                   {"processes", processes_json(plan, cluster)},
                   {"selections", selections_json(plan.selections, cluster)},
                   {"environment", std::move(environment)},
                   {"disconnected_from_ns", std::move(disconnected)},
                   {"fault_end_ns", plan.fault_end().count()},
                   {"blast", blast_json(plan.blast, cluster)}};
  document["limits"] = limits_json(plan, cluster);
  for (const ZoneHook& hook : plan.zone_hooks) {
    document["zone_hooks"].push_back(
        {{"hook", hook.hook}, {"zone", hook.zone}, {"at_ns", hook.at.count()}, {"undo_at_ns", hook.undo_at.count()}});
  }
  if (plan.seed) document["seed"] = *plan.seed;
  if (!plan.apps.empty()) document["workloads"] = planned_apps_json(plan);
  if (!plan.services.empty() || !plan.apps.empty()) {
    document["services"] = planned_services_json(plan);
    document["expects_outage"] = plan.expects_outage;
  }
  return json_indented(document);
}

}  // namespace zq
