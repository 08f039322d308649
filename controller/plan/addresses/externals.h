// Groups the addresses that belong to no node, and assigns those groups to the sides of a fault.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Fills in Plan::externals and Plan::external_ids; needs Plan::groups. The groups are, in order: each [[external]],
// each zone's subnets, `outside` (all other addresses) if a fault needs it, and forwarded packets for a zone outage.
// An [[external]] that fails over is in no zone.
void add_external_groups(const Cluster& cluster, const std::vector<ResolvedFault>& faults, Plan& plan);

// Returns the prefixes of the external groups (addresses of no node), as entries for the packet filter's address map.
[[nodiscard]] std::vector<MappedPrefix> external_addresses(const Plan& plan);

// Returns the external groups that are in one of the zones.
[[nodiscard]] std::set<GroupId> externals_in(const Plan& plan, const std::set<std::string>& zones);

// Returns the group of Fault::server. Fails with kInput if the cluster has no such [[external]].
Result<GroupId> group_of_external(const Cluster& cluster, const Plan& plan, const Fault& failover);

struct ExternalSides {
  std::vector<std::set<GroupId>> of_side = {};  // indexed like ResolvedFault::sides
  std::set<GroupId> unreachable = {};           // external groups that no side of the fault reaches
  bool treats_outside = false;
};

// Assigns the external groups to the sides of a network fault. An [[external]] without a zone goes where
// Fault::externals puts it, or else to the side with `outside`, or else to the side opposite the isolated one. Fails
// with kInput if two sides share a group, Fault::externals names an unknown external, or no rule applies.
Result<ExternalSides> place_externals(const Cluster& cluster, const Plan& plan, const ResolvedFault& fault);

}  // namespace zq
