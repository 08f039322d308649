#include "controller/verify/throughput.h"

#include <netinet/in.h>

#include <algorithm>
#include <map>
#include <set>

namespace zq {
namespace {

// Above this one-way delay, TCP slow start may not reach the rate limit during the measurement.
constexpr double kLongDelayMs = 25;

// Returns whether TCP may stay below the rate limit. Any impairment other than a short delay can cause that.
bool hard_for_tcp(const RequestedPath& requested) {
  if (!requested.impaired) return false;
  if (requested.only == nullptr || requested.delay_ms.high > kLongDelayMs) return true;
  Impairment others = *requested.only;
  others.rate_bps = 0;
  others.delay = Nanos{0};
  return others != Impairment{};
}

}  // namespace

std::vector<CappedBoundary> find_capped_boundaries(const Cluster& cluster, const Plan& plan, std::uint16_t port,
                                                   Nanos begin, Nanos end, bool sum) {
  std::map<std::pair<GroupId, GroupId>, CappedBoundary> boundaries;
  std::map<std::pair<GroupId, GroupId>, std::set<NodeId>> known;
  for (const PlannedPath& path : planned_paths(cluster, plan)) {
    if (path.agentless) continue;
    const ProbeFlow there{.from = path.key.from, .to = path.key.to, .port = port, .tcp = true};
    const ProbeFlow back{.from = path.key.to, .to = path.key.from, .port = port, .tcp = true};
    const RequestedPath requested = requested_of(plan, there, begin, end);
    const RequestedPath acknowledged = requested_of(plan, back, begin, end);
    if (requested.only == nullptr || requested.only->rate_bps == 0 || acknowledged.cut) continue;
    const std::pair boundary(plan.schedules[path.key.from].group, plan.schedules[path.key.to].group);
    if (!known[boundary].insert(path.key.from).second) continue;  // IPv4 comes first
    CappedBoundary& capped = boundaries[boundary];
    if (!sum && !capped.paths.empty()) continue;
    capped.paths.push_back(path);
    capped.rate_bps += static_cast<double>(requested.only->rate_bps);
    capped.held_back = capped.held_back || hard_for_tcp(requested) || hard_for_tcp(acknowledged);
  }
  std::vector<CappedBoundary> result;
  result.reserve(boundaries.size());
  for (auto& [groups, boundary] : boundaries) result.push_back(std::move(boundary));
  return result;
}

Nanos throughput_time(std::size_t boundaries, Nanos room) {
  constexpr Nanos kEach = kThroughputTime + kThroughputPause;
  const auto fit = static_cast<std::size_t>(std::max<std::int64_t>(room / kEach, 0));
  return kEach * static_cast<std::int64_t>(std::min(boundaries, fit));
}

}  // namespace zq
