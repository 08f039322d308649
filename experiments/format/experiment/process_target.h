// Determines the nodes that a process fault acts on.
#pragma once

#include "agent/base/error.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// Returns those of `nodes` that run the fault's system, or all of them if it names none. Fails with kInput, without a
// file position, if the system or hook is unknown or none of the nodes runs the system. Outside a testbed it also fails
// if a node has no agent, or a system has no unit. A cgroup is enough for a pause, which needs no restart.
Result<NodeSet> process_nodes(const Cluster& cluster, const Fault& fault, const NodeSet& nodes);

// The part of a system to which a fault is limited by the keys `component`, `namespace` and `pods`, or the pods of a
// system that runs in pods.
struct SystemPart {
  const SystemSpec* system = nullptr;  // null if the fault is not limited like that
  const Component* component = nullptr;
  PodSelector pods = {};  // the fault's own, or those as which the component may run
};
// Fails with kInput if no system of the cluster runs pods, or if that system has no such component.
Result<SystemPart> part_of(const Cluster& cluster, const Fault& fault);

// Returns the selector of the system's members; it is empty for a system on hosts.
[[nodiscard]] inline PodSelector member_selector(const SystemSpec& system) {
  return {system.name_space, system.selector};
}

}  // namespace zq
