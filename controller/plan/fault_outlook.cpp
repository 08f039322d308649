#include "controller/plan/fault_outlook.h"

#include <algorithm>
#include <iterator>

#include "controller/plan/addresses/externals.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {
namespace {

// Returns the groups that consist of `lost` nodes, and the external ones whose zone does.
std::set<GroupId> groups_lost_with(const Cluster& cluster, const Plan& plan, const NodeSet& lost) {
  std::set<std::string> zones = zones_of_nodes(cluster, lost);
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    if (!lost.contains(node)) zones.erase(cluster.nodes[node].zone);
  }
  const auto is_lost = [&](NodeId node) { return lost.contains(node); };
  std::set<GroupId> groups = externals_in(plan, zones);
  for (GroupId group = 0; group < plan.groups.size(); ++group) {
    if (std::ranges::all_of(plan.groups[group], is_lost)) groups.insert(group);
  }
  return groups;
}

}  // namespace

FaultOutlook::FaultOutlook(const Cluster& cluster, const Plan& plan, MonoTime start)
    : first_start_(start), groups_(groups_by_address(plan)) {
  for (const PlannedFault& fault : plan.faults) {
    starts_.insert(start + fault.window.from);
    if (!fault.packets) continue;
    losses_.push_back({.from = start + fault.window.from,
                       .until = start + plan.end_of(fault),
                       .groups = groups_lost_with(cluster, plan, fault.impact.lost),
                       .has_controller = plan.controller && fault.impact.lost.contains(*plan.controller)});
  }
  if (!starts_.empty()) first_start_ = *starts_.begin();
}

MonoTime FaultOutlook::failing_since(MonoTime sent, MonoTime ended) const {
  const auto later = starts_.upper_bound(ended);
  return later == starts_.begin() ? sent : std::max(sent, *std::prev(later));
}

bool FaultOutlook::is_lost(const IpAddress& address, MonoTime at) const {
  const GroupId* const group = groups_.find(address);
  return std::ranges::any_of(losses_, [&](const Loss& loss) {
    if (at < loss.from || at >= loss.until) return false;
    return address.means_this_machine() ? loss.has_controller : group != nullptr && loss.groups.contains(*group);
  });
}

}  // namespace zq
