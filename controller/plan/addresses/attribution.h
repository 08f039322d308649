// Assigns the addresses of containers and VMs to nodes, by these rules:
//   - A container or VM counts as part of its node, with all its addresses.
//   - If it is itself a node of the cluster, or runs on one, it belongs to that node. The source is that node's agent,
//     or the cluster file if it has none.
//   - An address that is in no kernel table, such as a VM's, belongs to the node that its packets come from.
//   - An internal network that several nodes use, such as a container bridge, is ambiguous and so unreachable from
//     other nodes. Its addresses are omitted, unless the cluster file lists an address of the node in it. An unused
//     bridge network does not affect wider or narrower networks of other nodes.
//   - In a large cluster, a prefix that the cluster file lists for a node stands for its containers in that prefix.
//     Only the first of them is kept, so that the other nodes check their routes to the prefix.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/inventory.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// The agents' reports by NodeId. An entry is null if the node has no agent or did not answer. Offline, the list is
// empty.
using Inventories = std::vector<std::shared_ptr<const Inventory>>;

struct Attribution {
  // Each node's addresses, including those of its containers. `containers`, `inner` and `seen` are empty.
  Inventories nodes;
  // The node-internal networks whose containers were omitted as ambiguous. If other nodes can reach one after all, no
  // packet filter can assign its packets to a node.
  std::vector<IpPrefix> left_out;
  // By node, the container addresses that faults would miss because their interface has no packet filter, like
  // "10.1.0.7 on net1 of a container on a1". Addresses that are exempt from faults are not listed.
  std::multimap<NodeId, std::string> ungated = {};
};
[[nodiscard]] Attribution attribute_containers(const Cluster& cluster, const Inventories& reported);

// Returns whether two reports of a node differ only in containers for which its prefixes stand.
[[nodiscard]] bool differ_within_prefixes(const Cluster& cluster, NodeId node, Inventory first, Inventory second);

// Returns, by NodeId, the nodes that host each node as a container, directly or indirectly.
[[nodiscard]] std::vector<NodeSet> find_hosts(const Inventories& reported);

}  // namespace zq
