// What this node is and can do, as the agent finds it.
#pragma once

#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

// Uplinks are those that lead to the peers; none without peers. In the calling thread's network
// namespace. `load_program`: path of zonequake-load. Leaves out what only a serving agent knows:
// protocol, node, holder. Blocks for `listen`, during which it notes the addresses that the node talks to.
Result<zonequake::DescribeReply> describe_node(const std::vector<IpAddress>& peers,
                                               const std::string& load_program, Nanos listen = {});

}  // namespace zq
