#include "controller/plan/plan_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "controller/plan/flatten.h"
#include "controller/plan/plan_record.h"
#include "controller/plan/safety/limits.h"

namespace zq {

namespace {

using nlohmann::json;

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
  if (segment.treatment == Treatment::kForget)
    object.update({{"away_ns", segment.away.count()}, {"resets", segment.resets}});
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

json phase_json(const PlannedPhase& phase, const Cluster& cluster) {
  json object{{"from_ns", phase.from.count()},
              {"until_ns", phase.until.count()},
              {"down", names_in_plan(cluster, phase.down)},
              {"kill_after_ns", phase.kill_after.count()}};
  for (const auto& [system, node] : phase.leaders) object["leaders"][system] = cluster.nodes[node].name;
  return object;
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
  json document = {{"nodes_impaired", names_in_plan(cluster, blast.nodes_impaired)},
                   {"pairs_impaired", blast.pairs_impaired},
                   {"pairs_total", blast.pairs_total},
                   {"nodes_killed", names_in_plan(cluster, blast.nodes_killed)},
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
                      {"nodes", names_in_plan(cluster, plan.groups[group])},
                      {"has_agent", schedule.has_agent},
                      {"schedule", entries_json(plan, schedule, false)},
                      {"external_schedule", entries_json(plan, schedule, true)}});
  }
  json address_map = json::array();
  for (const MappedPrefix& entry : plan.address_map) {
    json& listed = address_map.emplace_back(json{{"prefix", entry.prefix.to_string()}, {"group", entry.group}});
    if (entry.network > 1) listed["network"] = entry.network;
  }
  json targets = json::object();
  for (const NodeSchedule& schedule : plan.schedules) {
    targets[cluster.nodes[schedule.node].name] = names_in_plan(cluster, schedule.path_targets);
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
                   {"address_map", std::move(address_map)},
                   {"path_targets", std::move(targets)},
                   {"impairments", impairments_json(plan.impairments)},
                   {"untreated_multicast", std::move(untreated)},
                   {"exempt", std::move(exempt)},
                   {"environment", std::move(environment)},
                   {"disconnected_from_ns", std::move(disconnected)},
                   {"fault_end_ns", plan.fault_end().count()}};
  document.update(record_plan(plan, cluster, settings).write());
  document["blast"].update(blast_json(plan.blast, cluster));
  for (std::size_t i = 0; i < plan.phases.size(); ++i)
    document["phases"][i].update(phase_json(plan.phases[i], cluster));
  document["limits"] = limits_json(plan, cluster);
  for (const ZoneHook& hook : plan.zone_hooks) {
    document["zone_hooks"].push_back(
        {{"hook", hook.hook}, {"zone", hook.zone}, {"at_ns", hook.at.count()}, {"undo_at_ns", hook.undo_at.count()}});
  }
  return json_indented(document);
}

}  // namespace zq
