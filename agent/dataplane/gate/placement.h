// Chooses the devices that get the gate: the lowest ones, whose frames no other device of the namespace carries, so
// that each packet passes the gate once, where it leaves or enters the node. The choice depends on all devices and not
// on a single route, because routes change and a NIC may carry container traffic without any route of the node.
#pragma once

#include <set>
#include <vector>

#include "agent/base/ip.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/routes.h"

namespace zq {

// The network configuration of a node, as read from the kernel.
struct Surroundings {
  std::vector<Link> links;
  std::vector<Route> routes;
  std::set<unsigned> ways;    // devices through which the kernel routes to other nodes
  std::set<IpAddress> nodes;  // other nodes' addresses
};

// Returns the indexes of the devices that get the gate. Judging by links and routes, no packet passes two of them;
// forwarding by user-space programs, containers or VMs is not taken into account.
[[nodiscard]] std::set<unsigned> place_gates(const Surroundings& around);

// Returns only the devices that certainly lead out of the node: NICs, and devices with a gateway or their own subnet.
// `around.ways` and `around.nodes` may be empty.
[[nodiscard]] std::set<unsigned> find_ways_out(const Surroundings& around);

// Returns the tunnels that need a drop-only gate (Backstop in uplink.h) in addition to the devices in `gates`.
[[nodiscard]] std::set<unsigned> place_backstops(const Surroundings& around, const std::set<unsigned>& gates);

// How the packets that are sent on a device leave the node.
enum class WayOut {
  kGated,    // through a device with the gate
  kTunnel,   // encapsulated in packets with other addresses
  kUngated,  // without passing a gate
};
[[nodiscard]] WayOut way_out(const std::vector<Link>& links, const std::set<unsigned>& gates, unsigned device);

}  // namespace zq
