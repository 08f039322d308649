#include "controller/plan/scope_facts.h"

#include <algorithm>
#include <utility>

#include "controller/plan/zone_hooks.h"

namespace zq {
namespace {

void add_declared_places(const Cluster& cluster, const Plan& plan, ScopeFacts& facts) {
  const auto place = [&](const std::string& name, const std::string& zone, const std::vector<IpPrefix>& addresses,
                         std::optional<ExternalKind> failover = std::nullopt) {
    return DeclaredPlace{.name = name,
                         .zone = zone,
                         .addresses = addresses,
                         .is_covered = is_covered_by_hook(cluster, plan, zone, addresses, failover)};
  };
  for (const Node& node : cluster.nodes) {
    facts.nodes.push_back(place(node.name, node.zone, node.addresses));
    facts.nodes.back().has_agent = node.has_agent();
    facts.nodes.back().roles = node.roles;
  }
  for (const External& external : cluster.externals) {
    // A failover does nothing to a database without a standby.
    const std::optional<ExternalKind> failover = external.fails_over ? external.kind : std::nullopt;
    facts.externals.push_back(place(external.name, external.zone, external.addresses, failover));
    facts.externals.back().kind = external.kind;
    facts.externals.back().backends = external.backends;
  }
  for (const Zone& zone : cluster.zones) {
    if (!zone.subnets.empty()) facts.subnets.push_back(place(zone.name, zone.name, zone.subnets));
  }
}

SchedulerHosts scheduler_hosts(const Cluster& cluster, const Plan& plan, const PodPlacement& placement) {
  const auto is_replaced = [](const PlannedApp& app) { return app.replace_within.has_value(); };
  SchedulerHosts hosts{.unit = cluster.workload_traits().unit,
                       .is_complete = placement.incomplete.empty(),
                       .must_replace = std::ranges::any_of(plan.apps, is_replaced)};
  for (const PodPlacement::Host& host : placement.hosts) {
    SchedulerHost& listed = hosts.all.emplace_back(SchedulerHost{host.name, host.zone, host.node, host.is_ready});
    for (const PodPlacement::Pod& pod : host.pods) {
      if (pod.is_app || pod.may_serve_others)
        (pod.is_app ? listed.apps : listed.servers).push_back(pod.name_space + "/" + pod.name);
    }
  }
  return hosts;
}

}  // namespace

ScopeFacts scope_facts(const Cluster& cluster, const Plan& plan, const std::optional<PodPlacement>& placement,
                       std::optional<ServicePaths> paths) {
  ScopeFacts facts{.has_outside = plan.external_ids.outside != 0, .paths = std::move(paths)};
  add_declared_places(cluster, plan, facts);
  for (const PlannedFault& fault : plan.faults) {
    facts.faults.push_back({.packets = fault.packets,
                            .processes = fault.processes,
                            .is_restart = fault.processes && fault.window.from == fault.window.until,
                            .sides = fault.sides,
                            .targets = fault.impact.targets,
                            .lost = fault.lost});
  }
  if (placement) facts.hosts = scheduler_hosts(cluster, plan, *placement);
  if (!facts.paths) return facts;
  for (const MappedPrefix& entry : plan.address_map)
    facts.paths->address_map.push_back({entry.prefix, plan.has_agent(entry.group)});
  for (const ServiceSpec& service : cluster.services) {
    if (!service.command.empty() && !plan.controller && (service.from_controller || service.from.empty()))
      facts.paths->programs_at_controller.push_back(service.name);
  }
  return facts;
}

}  // namespace zq
