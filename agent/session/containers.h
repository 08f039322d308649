// Finds the containers of this node: the network namespaces whose packets leave through its devices, for example via a
// veth, a bridge or a macvlan. Other nodes that are namespaces on the same machine do not count. Does no I/O.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "agent/dataplane/gate/placement.h"
#include "agent/dataplane/netlink/links.h"

namespace zq {

struct OtherNetns {
  int id = kNoNetns;  // the nsid in the node's namespace
  std::vector<Link> links;
};

struct Containers {
  std::map<int, unsigned> by;          // netns ID -> the node's device (or bridge) leading there
  std::set<unsigned> container_ports;  // the node's devices that lead only to containers
};
// Returns which of the network namespaces in `others` are containers of this node. `own` is the ID of the node's own
// namespace. Ignores `around.ways` and `around.nodes`.
[[nodiscard]] Containers find_containers(const Surroundings& around, int own, const std::vector<OtherNetns>& others);

// Returns the container's own NICs, whose traffic passes no device of the node.
[[nodiscard]] std::set<unsigned> find_own_nics(const OtherNetns& container, int own, const Containers& containers);

// Returns the bridges that connect only containers and no uplink.
[[nodiscard]] std::set<unsigned> find_inner_bridges(const Surroundings& around);

// Returns the bridge that the device is a port of, or else the device itself.
[[nodiscard]] unsigned joined_by(const std::vector<Link>& links, unsigned device);

}  // namespace zq
