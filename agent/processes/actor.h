// Performs process actions (such as killing, stopping or pausing a systemd unit or cgroup) and keeps a run's undo
// records, which say what to revert when the run ends. Does no scheduling. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/process_action.h"
#include "agent/base/time.h"
#include "agent/os/cgroup.h"
#include "agent/processes/guardian.h"
#include "agent/processes/held_units.h"
#include "agent/processes/journal.h"
#include "agent/processes/killing.h"
#include "agent/processes/pauses.h"

namespace zq {

// An action whose target existed and was permitted when the action was prepared.
struct PreparedAction {
  ProcessAction action;
  std::optional<ProcessCgroup> cgroup;
  std::vector<ProcessUndoRecord> undo_records;
  std::shared_ptr<const NodeAddresses> powerless = nullptr;  // see Doomed::powerless
  std::vector<std::string> services = {};                    // systemd services the action ends
  // For an action on the whole node: the cgroups that it kills, as known when it was prepared.
  std::vector<ProcessCgroup> node_containers = {};
  // The real name of the action's unit, and the units that systemd stops together with it.
  std::vector<std::string> touched = {};
};

struct BegunAction {
  Status status;
  std::size_t processes = 0;
  // Polled until it returns true. Empty if the action completed immediately.
  std::function<Result<bool>()> progress;
  Nanos poll_interval{};
  Nanos time_limit{};  // for polling `progress`
};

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
  std::vector<BegunAction> begin(const std::vector<const PreparedAction*>& together);
  // Removes the undo records that the completed action has made unnecessary, and starts checking that a pause holds.
  void finished(const PreparedAction& prepared);
  // Keeps the guardian process running and the undo journal current; call it when idle. Returns one message, once,
  // for each fault that ended unexpectedly: a unit that runs again, or a cgroup that is no longer paused.
  std::vector<std::string> tend();

  // Returns the handle of the process that reverts faults if the agent dies. All methods but keep() are thread-safe.
  [[nodiscard]] Guardian& guardian() { return guardian_; }
  [[nodiscard]] const Guardian& guardian() const { return guardian_; }

  // Reverts all process actions that have begun. Those that cannot be reverted stay in the on-disk undo journal.
  std::vector<ProcessResult> settle_all();
  // Returns an action that polls whether a unit runs after settle_all() has started it.
  BegunAction expect_running(const std::string& unit);
  // Lists the killed cgroups that have no systemd unit and whose command has not restarted. This need not be an error:
  // a scheduler may have moved a container to another node, or had no reason to restart it.
  [[nodiscard]] std::vector<std::string> missing() const { return find_missing(killed_); }

 private:
  void forget_paused(const PreparedAction& prepared);
  std::vector<BegunAction> kill(const std::vector<const PreparedAction*>& together);
  Result<bool> start_dependants(const std::string& unit);
  Status prepare_unit(const ProcessAction& action, PreparedAction& prepared, std::string& cgroup);
  Status prepare_node_containers(PreparedAction& prepared);
  // Adds undo records that restart the unit and its dependants when the action's own unit starts or the run ends.
  Status record_restart(const std::string& unit, PreparedAction& prepared);
  BegunAction begin_cgroup(const PreparedAction& prepared);
  // Returns false while a pod that got SIGTERM shuts down. Then kills the rest of it, and keeps a stopped pod down.
  Result<bool> finish_pod(const ProcessAction& action, const KillTarget& dying);
  [[nodiscard]] bool has_paused(const ProcessCgroup& cgroup) const;
  BegunAction begin_unit(const ProcessAction& action);
  BegunAction begin_node();
  Status write_journal();
  Status keep_guardian();

  struct UndoRecord {
    ProcessUndoRecord what;
    bool begun = false;
    auto operator<=>(const UndoRecord&) const = default;
  };

  const std::string state_dir_;
  const std::string life_;
  std::string boot_id_;
  HeldUnits units_;
  Guardian guardian_;
  std::vector<UndoRecord> undo_records_;
  Pauses pauses_;
  std::map<std::string, bool> ran_before_;  // whether each unit ran before any action on it
  // For each unit, the services that stopped with it, and whether their start has been requested.
  std::map<std::string, std::map<std::string, bool>> dependants_;
  std::map<std::string, std::string> killed_;  // the command of each killed cgroup without a unit
  bool journal_is_old_ = false;
};

}  // namespace zq
