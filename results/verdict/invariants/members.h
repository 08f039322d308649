// The roles of a system's members during a run, and what the faults did to them.
#pragma once

#include "results/verdict/invariants/evaluation.h"

namespace zq::invariants {

// Returns whether the fault acts on the link between two nodes, or on the processes or the disk of either. The
// fault must be one of Evaluation::faults, whose lists are sorted.
[[nodiscard]] bool separates(const FaultProof& fault, const std::string& first, const std::string& second);
// Returns the series that say which members of the system lead.
[[nodiscard]] Group leadership_of(const Evaluation& run, const RecordedSystem& system);
// Returns whether the faults that were in force at that instant left the node its links to a majority of the voters.
[[nodiscard]] bool keeps_majority(const Evaluation& run, const RecordedSystem& system, const std::string& node,
                                  MonoTime at);
// Returns the parts of `time` other than those in which a network fault, or the time to rejoin after it, lay between
// the node and a leader that kept its majority.
[[nodiscard]] Stretches unless_cut_from_leader(const Evaluation& run, const RecordedSystem& system,
                                               const std::string& node, Stretches time);
// Returns the role, side and stage of the node at that instant; if `node` is empty, those of the latest leader. After a
// heal, the side is that during the last fault.
[[nodiscard]] ViolationCause cause_at(const Evaluation& run, const RecordedSystem& system, const std::string& node,
                                      MonoTime at);

}  // namespace zq::invariants
