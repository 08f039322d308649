// Performs process actions (such as killing, stopping or pausing a systemd unit or cgroup) and keeps a run's undo
// records, which say what to revert when the run ends. Does no scheduling. Not thread-safe.
#pragma once

#include <string>
#include <vector>

#include "agent/processes/faults/node_fault.h"
#include "agent/processes/guardian.h"
#include "agent/processes/killing.h"

namespace zq {

class ProcessActor {
 public:
  // `program` is the agent's executable, which also runs as the guardian process (see guardian.h).
  ProcessActor(std::string state_dir, std::string program);

  // Validates the action without changing the node. Returns kInput or kRefused if the target contains the agent, does
  // not exist or was frozen by another program, and kUnavailable if systemd does not respond.
  Result<PreparedAction> prepare(const ProcessAction& action);
  // Saves to disk how to undo the actions, and starts the guardian process (guardian.h). Call it before any begins.
  Status record_undo(const std::vector<PreparedAction>& actions);
  // Begins actions that are due at the same time; kills happen simultaneously. Returns one result per action.
  std::vector<BegunAction> begin(const ActionBatch& together);
  // Removes the undo records that the completed action has made unnecessary, and starts checking that a pause holds.
  void finished(const PreparedAction& prepared);
  // Keeps the guardian process running and the undo journal current; call it when idle. Returns one message, once,
  // for each fault that ended unexpectedly, such as a unit that runs again.
  std::vector<std::string> tend();

  // Returns the handle of the process that reverts faults if the agent dies. All methods but keep() are thread-safe.
  [[nodiscard]] Guardian& guardian() { return guardian_; }
  [[nodiscard]] const Guardian& guardian() const { return guardian_; }

  // Reverts all process actions that have begun. Those that cannot be reverted stay in the on-disk undo journal.
  std::vector<ProcessResult> revert_all();
  // Returns an action that polls whether a unit runs after revert_all() has started it.
  BegunAction expect_running(const std::string& unit);
  // Lists the killed cgroups that have no systemd unit and whose command has not restarted. This need not be an error:
  // a scheduler may have moved a container to another node, or had no reason to restart it.
  [[nodiscard]] std::vector<std::string> missing() const { return find_missing(node_.killed); }

 private:
  using UndoRecord = FaultedNode::UndoRecord;

  void forget_paused(const PreparedAction& prepared);
  Status write_journal();
  Status keep_guardian();

  const std::string state_dir_;
  const std::string life_;
  std::string boot_id_;
  Guardian guardian_;
  FaultedNode node_;
  std::size_t journal_size_ = 0;  // the records on disk; between two writes, records are only removed
};

}  // namespace zq
