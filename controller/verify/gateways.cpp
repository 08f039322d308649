#include "controller/verify/gateways.h"

#include <algorithm>

#include "agent/api/address_codec.h"
#include "controller/plan/faults.h"
#include "controller/verify/undeclared.h"

namespace zq {
namespace {

// Returns when the node can send nothing to the group.
std::vector<Window> times_without(const NodeSchedule& node, GroupId group) {
  std::vector<Window> windows;
  for (const FaultSegment& segment : node.segments_for(Direction::kEgress, group)) {
    if (segment.treatment != Treatment::kImpair && segment.scope.everything()) windows.push_back(segment.window);
  }
  return windows;
}

// Returns whether `cover` has every instant of the window.
bool is_covered_by(Window window, std::vector<Window> cover) {
  std::ranges::sort(cover);
  for (const Window& part : cover) {
    if (part.from <= window.from) window.from = std::max(window.from, part.until);
  }
  return window.from >= window.until;
}

// `destination` is null for an undeclared address.
bool is_bypassed_through(const Cluster& cluster, const Plan& plan, NodeId node, GroupId gateway,
                         const GroupId* destination) {
  if (plan.is_external(gateway)) {
    // A node does not lose the router of its own subnet, or one that spans the zones.
    const std::string& zone = plan.external_group(gateway).zone;
    if (zone.empty() || zone == cluster.nodes[node].zone) return false;
  }
  // A gate treats the packets that its node forwards to external addresses as that node's own.
  if (plan.has_agent(gateway) && (destination == nullptr || plan.is_external(*destination))) return false;
  const NodeSchedule& schedule = plan.schedules[node];
  std::vector<Window> stopped;
  if (destination != nullptr) {
    stopped = times_without(schedule, *destination);
  } else if (plan.external_ids.outside != 0) {
    stopped = times_without(schedule, plan.external_ids.outside);
  }
  return !std::ranges::all_of(times_without(schedule, gateway),
                              [&](const Window& lost) { return is_covered_by(lost, stopped); });
}

bool has_traffic_with(const zonequake::EvidenceReply& reply, GroupId group) {
  return std::ranges::any_of(reply.counters(), [&](const zonequake::GateCounter& counter) {
    return counter.group() == group && counter.passed_packets() > 0;
  });
}

}  // namespace

Findings assess_gateways(const Cluster& cluster, const Plan& plan,
                         const std::map<NodeId, zonequake::EvidenceReply>& counters) {
  const PrefixMap<GroupId> groups = groups_by_address(plan);
  Findings findings;
  std::set<IpAddress> named;
  for (const auto& [node, reply] : counters) {
    for (const zonequake::EvidenceReply::NextHop& hop : reply.next_hops()) {
      const auto gateway = read_address(hop.gateway(), "gateway");
      const auto destination = read_address(hop.destination(), "destination");
      if (!gateway || !destination || named.contains(*gateway)) continue;
      const GroupId* const via = groups.find(*gateway);
      const GroupId* const to = groups.find(*destination);
      if (via == nullptr || (to != nullptr && !has_traffic_with(reply, *to))) continue;
      if (!is_bypassed_through(cluster, plan, node, *via, to)) continue;
      named.insert(*gateway);
      findings.add({FindingCode::kPathAroundFault,
                    fmt::format("{} reaches {} through the gateway {} ({}), which is on the other "
                                "side of the partition; put {} on the gateway's side of the fault",
                                cluster.nodes[node].name, destination->to_string(), gateway->to_string(),
                                name_group(cluster, plan, *via, 3),
                                to == nullptr ? "`outside`" : name_group(cluster, plan, *to, 3))});
    }
  }
  return findings;
}

}  // namespace zq
