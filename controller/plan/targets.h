// Resolves selectors phase by phase. A selector that depends on a leader is resolved for each phase whose faults use
// it, because the previous leader may be gone.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "controller/plan/plan.h"

namespace zq {

struct PhaseTargets {
  std::map<std::string, NodeSet> selections;  // the nodes of each [select] entry in this phase
  std::set<std::string> looked_up;            // [select] names resolved anew in this phase
  std::map<std::string, NodeId> leaders;      // the leaders that were queried, by system
  std::map<std::string, Places> places = {};  // the non-node addresses of `selections`
};

// Returns the nodes that can lead the system.
Result<NodeSet> possible_leaders(const Cluster& cluster, const SystemSpec& system);

// Resolves [select] for every phase. An entry that faults use in consecutive phases keeps its nodes, so an isolated
// leader stays isolated. After a phase that does not use it, it is resolved again. Entries that no fault uses are
// resolved together with the others. Fails with kInput if an entry is empty or cannot be resolved.
Result<std::vector<PhaseTargets>> resolve_selections(const PlanInput& input);

struct ResolvedSelector {
  NodeSet nodes;
  Places places;
};
// Resolves a selector of a fault that begins in the phase, and adds the leaders that it queries to `targets`.
Result<ResolvedSelector> resolve_in_phase(const PlanInput& input, std::size_t phase, const Selector& selector,
                                          PhaseTargets& targets);

// Returns the start of the phase's first fault that depends on a leader queried for this phase.
[[nodiscard]] Nanos first_use(const Phase& phase, const PlannedPhase& planned, const PhaseTargets& targets);

// Resolves the phase's selectors again and describes the first one whose nodes have changed. Returns an empty string if
// none has. `input.leaders` has the leaders assumed when planning; this phase's are replaced by the current ones.
Result<std::string> find_moved_target(const PlanInput& input, std::size_t phase);

}  // namespace zq
