#include "controller/plan/zone_hooks.h"

#include <algorithm>

#include "experiments/format/refusal.h"

namespace zq {
namespace {

Status add_zone_hooks(const Cluster& cluster, const PlannedFault& fault, Plan& plan) {
  const Nanos length = fault.window.until - fault.window.from;
  for (const HookSpec& hook : cluster.hooks) {
    if (!hook.is_for_zones) continue;
    if (2 * hook.after > length) {
      return fail(RefusalCode::kWrongTiming,
                  "cannot run hook {} after {}: the fault lasts only {}; make it twice as long as that delay",
                  hook.name, format_duration(hook.after), format_duration(length));
    }
    for (const std::string& zone : zones_of_nodes(cluster, fault.impact.lost))
      plan.zone_hooks.push_back({hook.name, zone, fault.window.from + hook.after, fault.window.until});
  }
  return {};
}

Status require_failovers(const Cluster& cluster, const ResolvedFault& fault, const std::set<std::string>& zones,
                         const std::vector<ResolvedFault>& faults, const Plan& plan) {
  const bool runs_hooks = fault.fault->runs_zone_hooks;
  for (const External& part : cluster.externals) {
    const auto imitates_it = [&](const ResolvedFault& other) { return other.fault->server == part.name; };
    if (!part.fails_over || !zones.contains(part.zone) || std::ranges::any_of(faults, imitates_it)) continue;
    if (runs_hooks && is_covered_by_hook(cluster, plan, part.zone, part.addresses, part.kind)) continue;
    return fail(RefusalCode::kProviderNotTold, "the provider of '{}' would not notice the loss of zone {}, {}",
                part.name, part.zone,
                runs_hooks ? "and not fail it over; add a [[hook]] that covers it (zonequake help providers)"
                           : "as this fault runs no hooks; use one that does, such as isolate");
  }
  return {};
}

}  // namespace

Status plan_zone_hooks(const Cluster& cluster, const std::vector<ResolvedFault>& faults, Plan& plan) {
  for (std::size_t i = 0; i < faults.size(); ++i) {
    const PlannedFault& planned = plan.faults[i];
    if (!planned.packets || planned.impact.lost.empty()) continue;
    if (faults[i].fault->runs_zone_hooks) ZQ_RETURN_IF_ERROR(add_zone_hooks(cluster, planned, plan));
    for (std::size_t side = 0; side < faults[i].sides.size(); ++side) {
      if (!std::ranges::includes(planned.impact.lost, faults[i].sides[side])) continue;
      ZQ_RETURN_IF_ERROR(require_failovers(cluster, faults[i], faults[i].places[side].zones, faults, plan));
    }
  }
  return {};
}

bool is_covered_by_hook(const Cluster& cluster, const Plan& plan, const std::string& zone,
                        const std::vector<IpPrefix>& addresses, std::optional<ExternalKind> kind) {
  return std::ranges::any_of(plan.zone_hooks, [&](const ZoneHook& planned) {
    return planned.zone == zone && cluster.find_hook(planned.hook)->covers(addresses, kind);
  });
}

std::vector<std::string> describe_zone_hooks(const Cluster& cluster, const Plan& plan) {
  std::vector<std::string> lines;
  for (const ZoneHook& planned : plan.zone_hooks) {
    const HookSpec& hook = *cluster.find_hook(planned.hook);
    lines.push_back(fmt::format("hook {} for zone {}{}: {}", hook.name, planned.zone,
                                hook.after > Nanos{} ? " after " + format_duration(hook.after) : "",
                                hook.undo.empty() ? "it has no undo, so its effect stays"
                                                  : "it does not expire by itself, and ends only with its undo"));
  }
  return lines;
}

}  // namespace zq
