// Finds the uplinks: the devices that lead to a node's peers. All functions use the calling thread's network namespace.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"

namespace zq {

struct Uplink {
  std::string device;
  unsigned index = 0;
  // The device leads only to a container or VM on this node, and is removed with it.
  bool is_container_port = false;
  bool may_go = false;  // may disappear: it leads to a container, or no route to a node uses it
  // All incoming packets come from other machines, so those from nodes have already passed a gate. False if containers
  // or VMs of this node may be behind the device too.
  bool from_outside = false;
};
// Returns whether the device is allowed to disappear and has done so.
[[nodiscard]] bool has_gone(const Uplink& uplink);

// A tunnel whose content and remote endpoint are unknown, such as a user-space VPN. If it leads to nodes, the gate on
// the NIC handles its packets; if it leads to a hub, that gate misses them. Dropping a packet twice is harmless, so the
// gate on the tunnel only drops, and counts the packets that it should have impaired.
struct Backstop {
  Uplink tunnel;
  // True if node-to-node probes use the tunnel. They show whether the gate on the NIC impairs the tunnel's packets.
  bool is_probed = false;
  // `tunnel` is the loopback device, on which only faults on the replies of name servers apply.
  bool is_loopback = false;
};
[[nodiscard]] inline Backstop loopback_backstop() { return {.tunnel = {"lo", 1}, .is_loopback = true}; }

// Returns the devices that get the gate (see placement.h), which may include some that no route uses yet. Returns none
// if no peer is reachable.
Result<std::vector<Uplink>> resolve_uplinks(const std::vector<IpAddress>& peers);

// Returns the tunnels that need a drop-only gate in addition to `uplinks`. `probed` lists the probed peer addresses.
Result<std::vector<Backstop>> resolve_backstops(const std::vector<Uplink>& uplinks, const std::vector<IpAddress>& peers,
                                                const std::set<IpAddress>& probed);

// Returns the peers whose route bypasses the gates on `uplinks`, each with the device that it uses. `own` lists this
// node's addresses, because policy routing may depend on the source address.
Result<std::map<IpAddress, std::string>> ungated_ways(const std::vector<Uplink>& uplinks,
                                                      const std::vector<IpAddress>& peers,
                                                      const std::vector<IpAddress>& own);
// Returns whether packets to the peer leave the node through a tunnel.
Result<bool> is_in_tunnel(const std::vector<Uplink>& uplinks, const IpAddress& peer);

}  // namespace zq
