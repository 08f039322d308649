// What the node faults of one run share: their targets, their undo records and the checks that they stay in force.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/process_action.h"
#include "agent/base/time.h"
#include "agent/os/cgroup.h"
#include "agent/processes/connections.h"
#include "agent/processes/faults/undo_record.h"
#include "agent/processes/held_units.h"
#include "agent/processes/pauses.h"

namespace zq {

// How often the progress of an action on a cgroup or a unit is polled.
inline constexpr Nanos kCgroupEach = std::chrono::milliseconds(1);
inline constexpr Nanos kUnitEach = std::chrono::milliseconds(20);
// By default systemd kills a unit that has not stopped after 90 s.
inline constexpr Nanos kStopTimeout = std::chrono::seconds(100);

// An action whose target existed and was permitted when the action was prepared.
struct PreparedAction {
  ProcessAction action;
  std::optional<ProcessCgroup> cgroup;
  std::vector<ProcessUndoRecord> undo_records;
  std::shared_ptr<const NodeAddresses> powerless = nullptr;  // see KillTarget::powerless
  std::vector<std::string> services = {};                    // systemd services the action ends
  // For an action on the whole node: the cgroups that it kills, as known when it was prepared.
  std::vector<ProcessCgroup> node_containers = {};
  // The real name of the action's unit, and the units that systemd stops together with it.
  std::vector<std::string> touched = {};
};

// The state of an action just after its start. `processes` is the number of processes that it found.
struct BegunAction {
  Status status = {};
  std::size_t processes = 0;
  // Polled until it returns true, unless `status` is an error. Empty if the action completed immediately.
  std::function<Result<bool>()> progress = nullptr;
  Nanos poll_interval{};
  Nanos time_limit{};  // for polling `progress`
};

// What one run has done to this node. ProcessActor owns it, and it outlives every call of `progress` or a witness.
struct FaultedNode {
  struct UndoRecord {
    ProcessUndoRecord what;
    bool begun = false;
    auto operator<=>(const UndoRecord&) const = default;
  };

  std::vector<UndoRecord> undo_records;
  HeldUnits units;
  Pauses pauses;
  std::map<std::string, bool> ran_before;  // whether each unit ran before any action on it
  // For each unit, the services that stopped with it, and whether their start has been requested.
  std::map<std::string, std::map<std::string, bool>> dependants;
  std::map<std::string, std::string> killed;  // the command of each killed cgroup without a unit
  // By target: fails if the fault on it has not been in force without a break. The actor polls these.
  std::map<std::string, std::function<Status()>> witnesses;

  // Checks the target's witness, if any, for the last time. Call it just before the run ends that fault.
  Status end_witness(const std::string& target);
  // These count and remove a target's undo records whose actions have begun.
  [[nodiscard]] std::size_t count_undo(ProcessUndoRecord::What what, const std::string& name) const;
  void remove_undo(ProcessUndoRecord::What what, const std::string& name);
};

// Returns whether the action targets all processes of the node.
[[nodiscard]] bool is_on_node(const ProcessAction& action);
// Returns whether the action leaves its cgroup frozen, which is also how a pod is kept down.
[[nodiscard]] bool freezes(const ProcessAction& action);

// Finds the action's unit, pod or cgroup, and adds the undo records for what the action keeps down or frozen. Sets
// PreparedAction::cgroup, for a unit only with `needs_cgroup`. Fails like ProcessActor::prepare().
Status prepare_target(FaultedNode& node, PreparedAction& prepared, bool needs_cgroup);
// Adds undo records that restart the unit and its dependants when the action's own unit starts or the run ends.
Status record_restart(FaultedNode& node, const std::string& unit, PreparedAction& prepared);
// Returns kRefused if another program has frozen the action's cgroup.
Status check_freezer_is_ours(const FaultedNode& node, const PreparedAction& prepared);

}  // namespace zq
