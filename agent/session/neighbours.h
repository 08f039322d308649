// Finds out which machines this node talks to, and how far away they are. Everything here uses the calling
// thread's network namespace and changes nothing in it.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "agent/api/arm_codec.h"
#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/uplink.h"

namespace zq {

// Returns the groups without an agent whose addresses are all behind a router. Link-local multicast and broadcast
// packets cannot reach them.
Result<std::set<std::uint32_t>> find_routed_groups(const ArmOrder& order);

// Watches the IP headers on the uplinks for `duration`, at most for 10 s, and returns up to 4,096 far ends of
// unicast packets. On a busy node the result is a sample. kKernel: the process lacks CAP_NET_RAW.
Result<std::set<IpAddress>> listen_for_far_ends(const std::vector<Uplink>& uplinks, Nanos duration);

}  // namespace zq
