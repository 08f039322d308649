// Which devices get the gate (DESIGN 4.1): those at the bottom, whose frames no other device of the
// same namespace carries, so that each packet meets the gate once, where it leaves or enters the
// node. Computed from the node's devices, not from where one route leads: a card may carry the
// traffic of guests without any address or route of the node's, and routes move.
#pragma once

#include <set>
#include <vector>

#include "agent/base/ip.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/routes.h"

namespace zq {

// A node's network as the kernel describes it.
struct Surroundings {
  std::vector<Link> links;
  std::vector<Route> routes;
  std::set<unsigned> ways;    // devices that the kernel names as the ways to other nodes
  std::set<IpAddress> nodes;  // other nodes' addresses
};

// The indexes of the devices that get the gate. Never two that one packet passes, as far as links and
// routes tell: what a program in user space or a guest does with a packet they do not.
[[nodiscard]] std::set<unsigned> place_gates(const Surroundings& around);

// Returns only those that surely lead out of the node, whoever is behind them: cards, and what has a gateway or a
// network of its own. `around` needs no ways and nodes.
[[nodiscard]] std::set<unsigned> find_ways_out(const Surroundings& around);

// Returns the tunnels that need a Backstop (uplink.h) beside these gates.
[[nodiscard]] std::set<unsigned> place_backstops(const Surroundings& around,
                                                 const std::set<unsigned>& gates);

// How packets that are sent by a device leave the node.
enum class WayOut {
  kGated,    // by one of the gates
  kTunnel,   // inside others, with other addresses
  kUngated,  // past the gates
};
[[nodiscard]] WayOut way_out(const std::vector<Link>& links, const std::set<unsigned>& gates,
                             unsigned device);

}  // namespace zq
