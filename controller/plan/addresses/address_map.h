// Builds the address map, from address prefix to node group, that every node's packet filter (gate) receives.
//
// An address belongs to the node whose agent reports it, for the node itself or for a container on it (attribution.h).
// The cluster file applies where no agent reports: for nodes without an agent, for prefixes, and for NAT addresses. An
// address that nodes of several groups share belongs to no group, because a packet does not show which node it is for.
// The gates of those nodes classify such a packet by its other address.
//
// This folder has the address map, and tracks the addresses of containers, pods and external hosts.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/base/address_map.h"
#include "agent/base/error.h"
#include "controller/plan/addresses/attribution.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// In all functions here, `reported` is the result of attribute_containers().

// Fails with kRefused if the cluster file lists an address for one node and another node has it, or for an external
// in one zone and a node of another zone has it.
Status check_claims(const Cluster& cluster, const Attribution& reported);

// The addresses that several nodes have at once, with those nodes. Link-local addresses are excluded.
using SharedAddresses = std::map<IpAddress, NodeSet>;
[[nodiscard]] SharedAddresses find_shared_addresses(const Cluster& cluster, const Attribution& reported);

// Returns warnings about listed addresses that no node has, shared addresses, and interfaces without our BPF filter.
[[nodiscard]] std::vector<std::string> describe_differences(const Cluster& cluster, const Attribution& reported);

// Returns the address map, sorted and without duplicates. `group_of` is indexed by NodeId. The agents' reports override
// the cluster file. `external` has the entries of external groups; a node's entry for the same prefix replaces one.
// Fails with kInput if addresses of two nodes overlap in the file.
Result<std::vector<MappedPrefix>> make_address_map(const Cluster& cluster, const std::vector<std::uint32_t>& group_of,
                                                   const Attribution& reported,
                                                   const std::vector<MappedPrefix>& external = {});

}  // namespace zq
