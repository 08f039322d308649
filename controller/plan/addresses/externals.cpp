#include "controller/plan/addresses/externals.h"

#include <algorithm>
#include <optional>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

Status check_choices(const Cluster& cluster, const Fault& fault) {
  std::vector<std::string> known;
  for (const External& external : cluster.externals) {
    if (external.zone.empty()) known.push_back(external.name);
  }
  for (const ExternalChoice& choice : fault.externals) {
    if (choice.name.empty() || contains(known, choice.name)) continue;
    return fail(RefusalCode::kClusterUnusable, "{}: cluster '{}' has no [[external]] '{}' without a zone{}",
                choice.position.to_string(), cluster.name, choice.name, nearest_hint(choice.name, known, "it has"));
  }
  return {};
}

}  // namespace

void add_external_groups(const Cluster& cluster, const std::vector<ResolvedFault>& faults, Plan& plan) {
  for (const External& external : cluster.externals) {
    const auto is_its_failover = [&](const ResolvedFault& of) { return of.fault->server == external.name; };
    plan.externals.push_back({"external " + external.name, external.addresses,
                              std::ranges::any_of(faults, is_its_failover) ? "" : external.zone});
  }
  for (const Zone& zone : cluster.zones) {
    if (zone.subnets.empty()) continue;
    plan.externals.push_back({"the subnets of zone " + zone.name, zone.subnets, zone.name});
  }
  bool outside = false, zone_down = false;
  for (const ResolvedFault& fault : faults) {
    outside = outside || std::ranges::any_of(fault.places, &Places::outside) || fault.fault->kind == FaultKind::kDns;
    zone_down = zone_down || fault.fault->kind == FaultKind::kZoneDown;
  }
  if (outside || zone_down) {
    plan.external_ids.outside = plan.group_count();
    plan.externals.push_back({"outside"});
  }
  if (zone_down) {
    plan.external_ids.forwarded = plan.group_count();
    plan.externals.push_back({"forwarded and multicast packets"});
  }
  if (!plan.externals.empty()) plan.external_ids.first = static_cast<GroupId>(plan.groups.size());
}

std::vector<MappedPrefix> external_addresses(const Plan& plan) {
  std::vector<MappedPrefix> entries;
  for (GroupId i = 0; i < plan.externals.size(); ++i) {
    for (const IpPrefix& prefix : plan.externals[i].prefixes) {
      entries.push_back({prefix, plan.external_ids.first + i});
    }
  }
  return entries;
}

std::set<GroupId> externals_in(const Plan& plan, const std::set<std::string>& zones) {
  std::set<GroupId> groups;
  for (GroupId i = 0; i < plan.externals.size(); ++i) {
    if (zones.contains(plan.externals[i].zone)) groups.insert(plan.external_ids.first + i);
  }
  return groups;
}

Result<GroupId> group_of_external(const Cluster& cluster, const Plan& plan, const Fault& failover) {
  const auto found = std::ranges::find(cluster.externals, failover.server, &External::name);
  if (found != cluster.externals.end())
    return plan.external_ids.first + static_cast<GroupId>(found - cluster.externals.begin());
  return fail(RefusalCode::kClusterUnusable, "{}: cluster '{}' has no node or [[external]] '{}'{}",
              failover.position.to_string(), cluster.name, failover.server,
              nearest_hint(failover.server, names_of(cluster.externals), "it has"));
}

Result<ExternalSides> place_externals(const Cluster& cluster, const Plan& plan, const ResolvedFault& fault) {
  const Fault& spec = *fault.fault;
  ZQ_RETURN_IF_ERROR(check_choices(cluster, spec));
  ExternalSides placed;
  const std::optional<std::size_t> usual = fault.impact.side_of_externals;
  std::set<GroupId> taken;
  for (const Places& places : fault.places) {
    std::set<GroupId> groups = externals_in(plan, places.zones);
    if (places.outside) {
      groups.insert(plan.external_ids.outside);
      placed.treats_outside = true;
    }
    for (const GroupId group : groups) {
      if (taken.insert(group).second) continue;
      return fail(RefusalCode::kWrongSelection, "{}: two sides of the fault contain {}; narrow one of their selectors",
                  spec.position.to_string(), name_group(cluster, plan, group, 1));
    }
    placed.of_side.push_back(std::move(groups));
  }
  for (GroupId i = 0; i < cluster.externals.size(); ++i) {
    const External& external = cluster.externals[i];
    if (!plan.externals[i].zone.empty()) continue;
    const auto choice = std::ranges::find_if(spec.externals, [&](const ExternalChoice& candidate) {
      return candidate.name.empty() || candidate.name == external.name;
    });
    const bool is_chosen = choice != spec.externals.end();
    if (spec.inside && !usual) continue;
    if (!is_chosen && !usual) {
      return fail(RefusalCode::kClusterUnusable,
                  "{}: cannot determine which side loses external '{}': that [[external]] has no zone, and no "
                  "side of the fault is clearly the smaller, isolated one; add externals = \"reachable\", "
                  "\"unreachable\", or the side that still reaches it, like externals = \"{}\"",
                  spec.position.to_string(), external.name, spec.b.text());
    }
    if (const auto side = is_chosen ? choice->side : usual) {
      placed.of_side[*side].insert(plan.external_ids.first + i);
    } else if (!choice->reachable) {
      placed.unreachable.insert(plan.external_ids.first + i);
    }
  }
  return placed;
}

}  // namespace zq
