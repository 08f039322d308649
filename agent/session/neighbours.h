// Finds the hosts that this node exchanges packets with, and whether they are behind a router. The functions only read,
// in the calling thread's network namespace.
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

// Returns the address groups (sets of addresses that faults treat alike) that have no agent and are entirely behind a
// router. Link-local multicast and broadcast packets cannot reach them.
Result<std::set<std::uint32_t>> find_routed_groups(const ArmOrder& order);

struct NextHop {
  IpAddress gateway, destination;
};
// Returns the gateways that lead to the probed nodes, the external groups and the `undeclared` addresses. Each gateway
// appears once for each group behind it, and once for all undeclared addresses.
Result<std::vector<NextHop>> find_next_hops(const ArmOrder& order, const std::set<IpAddress>& undeclared);

// Captures IP headers on the uplinks for `duration` (at most 10 s) and returns up to 4,096 remote unicast addresses. On
// a busy node the result is a sample. Returns kKernel if the process lacks CAP_NET_RAW.
// TCP traffic from or to `exempt_ports` does not count.
Result<std::set<IpAddress>> listen_for_far_ends(const std::vector<Uplink>& uplinks, Nanos duration,
                                                const std::set<std::uint32_t>& exempt_ports = {});

}  // namespace zq
