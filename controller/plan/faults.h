// The experiment's faults with their selectors resolved to nodes of the cluster, and their times.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "controller/plan/plan.h"
#include "controller/plan/targets.h"

namespace zq {

struct ResolvedFault {
  std::size_t phase = 0;  // index into Experiment::phases, in which it begins
  const Fault* fault = nullptr;
  std::vector<NodeSet> sides;       // of faults of processes one, those that they act on
  Window window;                    // empty for kRestart
  std::vector<Places> places = {};  // what each of `sides` has besides nodes
};

// All faults in order of phase; `targets` are those of the phases, and learn of the leaders that the
// faults themselves ask for. kInput: a side is empty, two sides share a node, nobody could act
// on a node's processes, or the fault does not fit into its phases.
Result<std::vector<ResolvedFault>> resolve_faults(const PlanInput& input,
                                                  const std::vector<PlannedPhase>& phases,
                                                  std::vector<PhaseTargets>& targets);
// The faults, and what they would be with any others as leaders: groups that are made of all these
// fit whoever leads when a fault begins.
[[nodiscard]] std::vector<ResolvedFault> with_any_leader(const PlanInput& input,
                                                         const std::vector<PlannedPhase>& phases,
                                                         const std::vector<PhaseTargets>& targets,
                                                         std::vector<ResolvedFault> faults);

// Calls `visit` for every ordered pair of sides between which the fault treats packets. The sides are indexes into
// ResolvedFault::sides. Not for faults of processes.
void for_each_direction(const ResolvedFault& fault,
                        const std::function<void(std::size_t from, std::size_t to)>& visit);

inline constexpr std::size_t kNodesShown = 8;
// Lists the group's nodes like list_nodes(), or names the external group.
[[nodiscard]] std::string name_group(const Cluster& cluster, const Plan& plan, GroupId group,
                                     std::size_t limit);
// "m1, m2, m3 and 4 more": at most `limit` names.
[[nodiscard]] std::string list_nodes(const Cluster& cluster, const std::vector<NodeId>& nodes,
                                     std::size_t limit);

}  // namespace zq
