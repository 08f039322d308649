// Resolves the experiment's faults to nodes and time windows.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "controller/plan/plan.h"
#include "controller/plan/targets.h"

namespace zq {

struct ResolvedFault {
  std::size_t phase = 0;  // the fault's first phase; index into Experiment::phases
  const Fault* fault = nullptr;
  std::vector<NodeSet> sides;       // a process fault has one side: its target nodes
  Window window;                    // empty for kRestart
  std::vector<Places> places = {};  // the non-node addresses of each of `sides`
  Scope scope = {};                 // see resolve_scope()
  Impact impact = {};
  std::optional<NodeId> server = {};  // Fault::server, if that is a node; it is then the second of `sides`

  [[nodiscard]] const NodeSet& process_nodes() const { return sides[0]; }  // only for a process fault
};

// Resolves all faults in the order of their phases, and adds the leaders that it queries to `targets`. Fails with
// kInput if a side is empty, two sides share a node, a node's processes cannot be controlled, or a fault does not fit
// its phases.
Result<std::vector<ResolvedFault>> resolve_faults(const PlanInput& input, const std::vector<PlannedPhase>& phases,
                                                  std::vector<PhaseTargets>& targets);
// Returns `faults` plus their variants for all other possible leaders. Groups that are computed from the result stay
// valid whichever node leads when a fault begins.
[[nodiscard]] std::vector<ResolvedFault> with_any_leader(const PlanInput& input,
                                                         const std::vector<PlannedPhase>& phases,
                                                         const std::vector<PhaseTargets>& targets,
                                                         std::vector<ResolvedFault> faults);

// Calls `visit` for every ordered pair of sides between which the fault affects packets. The sides are indexes into
// ResolvedFault::sides. It does nothing for a process fault.
void for_each_direction(const ResolvedFault& fault, const std::function<void(std::size_t from, std::size_t to)>& visit);

// Returns the names of the zones that have one of the nodes.
[[nodiscard]] std::set<std::string> zones_of_nodes(const Cluster& cluster, const NodeSet& nodes);

inline constexpr std::size_t kNodesShown = 8;
// Lists the group's nodes like list_nodes(), or names the external group.
[[nodiscard]] std::string name_group(const Cluster& cluster, const Plan& plan, GroupId group, std::size_t limit);
// Lists at most `limit` names, as in "m1, m2, m3 and 4 more".
[[nodiscard]] std::string list_names(const std::vector<std::string>& names, std::size_t limit);
// Like list_names(), for a range of NodeId.
[[nodiscard]] std::string list_nodes(const Cluster& cluster, const auto& nodes, std::size_t limit) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(cluster.nodes[node].name);
  return list_names(names, limit);
}

// Describes the faults for the stored plan.
[[nodiscard]] std::vector<PlannedFault> describe_faults(const PlanInput& input,
                                                        const std::vector<ResolvedFault>& faults);

}  // namespace zq
