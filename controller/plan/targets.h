// Nodes that selectors mean in each phase. Selectors that depend on a leader are resolved for each
// phase whose faults use them, since the leader of the phase before may be gone.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "controller/plan/plan.h"

namespace zq {

struct PhaseTargets {
  std::map<std::string, NodeSet> selections;  // [select], as it holds in the phase
  std::set<std::string> looked_up;            // those of them that were looked up for it
  std::map<std::string, NodeId> leaders;      // whom that asked for, by system
  std::map<std::string, Places> places = {};  // what `selections` name besides nodes
};

// The nodes that can lead the system.
Result<NodeSet> possible_leaders(const Cluster& cluster, const SystemSpec& system);

// All selectors of a fault's sides, in their order; those of processes have one side.
[[nodiscard]] std::vector<const Selector*> selectors_of(const Fault& fault);

// [select] in every phase. An entry that faults use in one phase after the other means the same
// nodes throughout: a leader that was cut off stays cut off. After a phase without it, it is looked
// up anew. Entries that no fault uses are looked up together with the others. kInput: one of them
// is empty or cannot be resolved.
Result<std::vector<PhaseTargets>> resolve_selections(const PlanInput& input);

struct ResolvedSelector {
  NodeSet nodes;
  Places places;
};
// A selector of a fault that begins in the phase; `targets` are the phase's.
Result<ResolvedSelector> resolve_in_phase(const PlanInput& input, std::size_t phase,
                                          const Selector& selector, PhaseTargets& targets);

// When the first fault of the phase begins that depends on what was looked up for it.
[[nodiscard]] Nanos first_use(const Phase& phase, const PlannedPhase& planned,
                              const PhaseTargets& targets);

// Whether the phase's faults would hit others if they were looked up now, and whom: empty = they
// would not. `input.leaders` are those that the plan was made with, up to this phase.
Result<std::string> find_moved_target(const PlanInput& input, std::size_t phase);

}  // namespace zq
