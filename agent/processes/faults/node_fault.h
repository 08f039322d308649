// This folder is the agent's side of the faults on processes and disks. Each is one file, with its injection, its
// witness and its undo. The syntax, the needs and the traits, which the controller uses too, are its row of
// kProcessVerbs.
#pragma once

#include <string>
#include <vector>

#include "agent/processes/faults/faulted_node.h"

namespace zq {

// Actions of one verb that begin at the same instant. Only a verb that kills gets more than one.
using ActionBatch = std::vector<const PreparedAction*>;

// Implements one ProcessVerb. No function may wait for a process or a disk that a fault has hit.
struct NodeAction {
  // Checks the target and adds the undo records, without changing the node.
  Status (*prepare)(FaultedNode& node, PreparedAction& prepared) = nullptr;
  // Returns one result for each action, whose `progress` is true only when the effect has been observed.
  std::vector<BegunAction> (*begin)(FaultedNode& node, const ActionBatch& together) = nullptr;
  // Optional. Removes the undo records that the completed action has made unnecessary. The actor calls it when
  // `progress` returns true, unless the action freezes().
  void (*finished)(FaultedNode& node, const PreparedAction& prepared) = nullptr;
  // Only for a verb that heals: does so from an undo record alone, in any process. See revert_record().
  Result<std::string> (*revert)(const ProcessUndoRecord& undo_record) = nullptr;
};

extern const NodeAction kKillAction, kStopAction, kPauseAction, kResumeAction, kStartAction, kRestartAction,
    kDiskStallAction, kDiskThawAction, kPowerOffAction;

// Returns the implementation of a verb.
[[nodiscard]] const NodeAction& node_action(ProcessVerb verb);

}  // namespace zq
