#include "controller/systems/marathon/members.h"

#include <string>

namespace zq::marathon {

std::vector<Member> members_of(const std::vector<SystemNode>& nodes, const std::set<NodeId>& schedulers,
                               const std::vector<MarathonApp>& apps, const MemberNodes& hosts) {
  std::vector<Member> members;
  for (const SystemNode& node : nodes) {
    if (!schedulers.contains(node.id)) continue;
    members.push_back(
        {.node = node.id, .name = node.name, .addresses = node.addresses, .roles = {"scheduler"}, .where = {}});
  }
  std::set<std::string> known;
  for (const MarathonApp& app : apps) {
    for (const MarathonTask& task : app.tasks) {
      if (task.host.empty() || !known.insert(task.host).second) continue;
      Member& member = members.emplace_back(hosts.member({task.host}, {"agent"}));
      if (task.zone.empty() && task.region.empty()) continue;
      member.where.push_back({.by = "fault domain", .zone = task.zone, .region = task.region});
    }
  }
  return members;
}

}  // namespace zq::marathon
