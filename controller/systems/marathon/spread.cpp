#include "controller/systems/marathon/spread.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "agent/base/text.h"
#include "controller/systems/mesos/members.h"

namespace zq::marathon {
namespace {

// Returns the zones in which agents accept canaries, by region.
std::map<std::string, std::set<std::string>> canary_zones(const Cluster& cluster) {
  std::map<std::string, std::set<std::string>> zones;
  for (const Node& node : cluster.nodes) {
    if (node.has_role("agent") && !node.has_role(mesos::kPublicAgent)) zones[node.region].insert(node.zone);
  }
  return zones;
}

}  // namespace

std::size_t most_per_zone(const Cluster& cluster, std::size_t replicas) {
  std::multiset<std::string> masters;  // their regions
  for (const Node& node : cluster.nodes) {
    if (node.has_role("master")) masters.insert(node.region);
  }
  const auto regions = canary_zones(cluster);
  std::size_t all = 0, lost = 1;
  for (const auto& [region, zones] : regions) {
    all += zones.size();
    if (regions.size() > 1 && 2 * masters.count(region) <= masters.size()) lost = std::max(lost, zones.size());
  }
  const std::size_t left = all > lost ? all - lost : 1;
  return (replicas + left - 1) / left;
}

CanaryShortage find_shortage(const Cluster& cluster, const MarathonApp& app, const CanariesByZone& placed,
                             std::size_t replicas) {
  if (placed.size() >= replicas) return {};
  // Where agents have fault domains, only a constraint on them lets an app leave the masters' region.
  bool stays_home = std::ranges::any_of(app.tasks, [](const MarathonTask& task) { return !task.region.empty(); });
  bool by_host = false;
  for (const PlacementConstraint& constraint : app.constraints) {
    if (constraint.op != "GROUP_BY" && constraint.op != "MAX_PER" && constraint.op != "UNIQUE") return {};
    if (constraint.field == "@zone" || constraint.field == "@region") stays_home = false;
    if (constraint.field == "hostname" || constraint.field == "@hostname") by_host = true;
  }
  const auto count_in = [&](const std::string& zone) { return placed.contains(zone) ? placed.at(zone).size() : 0; };
  CanaryShortage shortage;
  for (const auto& [region, zones] : canary_zones(cluster)) {
    if (!stays_home || std::ranges::any_of(zones, count_in))
      std::ranges::copy(zones, std::back_inserter(shortage.zones));
  }
  if (shortage.zones.empty()) return {};
  shortage.usable_zones = shortage.zones.size();
  if (!by_host) shortage.share = std::max<std::size_t>(1, replicas / shortage.usable_zones);
  std::erase_if(shortage.zones, [&](const std::string& zone) { return count_in(zone) >= shortage.share; });
  return shortage;
}

std::size_t instances_to_overflow(const MarathonApp& app, std::size_t running, const CanaryShortage& shortage,
                                  unsigned round) {
  for (const PlacementConstraint& constraint : app.constraints) {
    const auto most = parse_integer<std::size_t>(constraint.value);
    if (constraint.op != "MAX_PER" || !most || *most > running) continue;
    // One share more than all zones but one can hold.
    const std::size_t overflow = *most * (shortage.usable_zones - 1) + shortage.share;
    if (overflow > running) return overflow;
  }
  return running + ((shortage.zones.size() * shortage.share) << round);
}

std::vector<std::string> surplus_tasks(const MarathonApp& app, CanariesByZone placed, std::size_t replicas) {
  // Any process can answer on a canary's port, and claim the id of another app's task.
  for (auto& [zone, ids] : placed) {
    std::erase_if(ids,
                  [&](const std::string& id) { return std::ranges::count(app.tasks, id, &MarathonTask::id) == 0; });
  }
  std::map<std::string, std::string> hosts;  // by task
  for (const MarathonTask& task : app.tasks) hosts[task.id] = task.host;
  std::vector<std::string> surplus;
  while (count_canaries(placed) > replicas) {
    auto& fullest = std::ranges::max_element(placed, {}, [](const auto& zone) { return zone.second.size(); })->second;
    // An experiment that kills one node needs a canary there, and another one beside it.
    const auto on_its_host = [&](const std::string& id) {
      return std::ranges::count_if(fullest, [&](const std::string& other) { return hosts[other] == hosts[id]; });
    };
    surplus.push_back(std::ranges::max(fullest | std::views::reverse, {}, on_its_host));
    std::erase(fullest, surplus.back());
  }
  return surplus;
}

}  // namespace zq::marathon
