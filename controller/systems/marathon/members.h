// Lists the members of a Marathon system: the schedulers, and the nodes that run its apps.
#pragma once

#include <set>
#include <vector>

#include "controller/systems/common/member_nodes.h"
#include "controller/systems/marathon/answers.h"

namespace zq::marathon {

// Returns the nodes of `nodes` that are in `schedulers` (those that respond), and the hosts of the tasks of `apps`,
// with the region and zone of their Mesos fault domains.
[[nodiscard]] std::vector<Member> members_of(const std::vector<SystemNode>& nodes, const std::set<NodeId>& schedulers,
                                             const std::vector<MarathonApp>& apps, const MemberNodes& hosts);

}  // namespace zq::marathon
