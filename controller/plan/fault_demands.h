// Collects what each fault requires for the packets from one group to another. flatten.h merges these demands.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

struct FaultDemand {
  const Fault* fault = nullptr;
  Window window;
  Nanos begin{};     // the fault's start, from which flapping is counted
  Scope scope = {};  // which packets, from sender group to receiver group
  Treatment treatment = Treatment::kDrop;
  Impairment impairment = {};         // for kImpair; the rate is per node
  std::optional<GroupId> store = {};  // for kForget: the end that forgets, whose own gate does nothing
  // It drops or rejects, or it reaches Plan::threshold together with the impairments that are active at its start.
  bool partitions = true;

  // Returns whether it can break the connections between the nodes themselves.
  [[nodiscard]] bool cuts_connections() const;
};

// Maps (sender group, receiver group) to what each fault does to those packets. Its size does not depend on the
// number of nodes.
using FaultDemands = std::map<std::pair<GroupId, GroupId>, std::vector<FaultDemand>>;

// Collects the demands of all faults and fills in Plan::bypassable; needs the plan's groups and externals. Fails like
// place_externals(), and with kInput if neither group of a pair has an agent or a node's share of a rate is too low.
Result<FaultDemands> collect_demands(const Cluster& cluster, const std::vector<ResolvedFault>& faults, Plan& plan);

}  // namespace zq
