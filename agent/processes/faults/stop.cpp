// The fault `stop`: systemd stops a unit, or each process of a cgroup or pod gets SIGTERM. start.cpp undoes it.
#include "agent/base/list.h"
#include "agent/os/proc.h"
#include "agent/processes/faults/node_fault.h"
#include "agent/processes/killing.h"
#include "agent/processes/pods.h"

namespace zq {
namespace {

Status prepare_stop(FaultedNode& node, PreparedAction& prepared) {
  return prepare_target(node, prepared, /*needs_cgroup=*/false);
}

// Returns false while a pod that got SIGTERM shuts down. Then kills the rest of it, and keeps a stopped pod down.
Result<bool> finish_pod(const FaultedNode& node, const ProcessAction& action, const KillTarget& dying) {
  const ProcessCgroup& cgroup = dying.cgroups.front();
  if (freezes(action) && node.count_undo(ProcessUndoRecord::What::kPaused, cgroup.name()) == 0) {
    return fail(ErrorCode::kTimeout, "the pod had not stopped when the fault ended");
  }
  if (!cgroup.exists()) return true;
  for (const int process : cgroup.processes()) {
    if (contains(dying.processes.front(), process) && handles_sigterm(process)) return false;
  }
  if (freezes(action)) ZQ_RETURN_IF_ERROR(cgroup.freeze(true));
  ZQ_RETURN_IF_ERROR(cgroup.kill());
  return dying.gone();
}

BegunAction stop_cgroup(const FaultedNode& node, const ProcessAction& action, const ProcessCgroup& cgroup) {
  const std::vector<int> before = cgroup.processes();
  if (before.empty()) return {.status = fail(ErrorCode::kNotFound, "{}: there is no process", to_string(action))};
  cgroup.terminate();
  BegunAction begun{.processes = before.size(), .poll_interval = kCgroupEach, .time_limit = kStopTimeout};
  begun.progress = [&node, action, dying = KillTarget{.cgroups = {cgroup}, .processes = {before}}] {
    return action.pod.empty() ? Result<bool>(dying.gone()) : finish_pod(node, action, dying);
  };
  return begun;
}

BegunAction stop_unit(FaultedNode& node, const ProcessAction& action) {
  BegunAction begun{.poll_interval = kUnitEach, .time_limit = kStopTimeout};
  const auto state = node.units.state(action.unit);
  // If this run also stopped a unit that this one depends on, this one has two undo records (pending restarts).
  const std::size_t stops_of_it = node.count_undo(ProcessUndoRecord::What::kStopped, action.unit);
  if (state && !state->runs() && !state->starts() && stops_of_it < 2) {
    begun.status = fail(ErrorCode::kNotFound, "{}: it is {} already", to_string(action), state->active);
  } else if (auto stopping = node.units.stop(action.unit)) {
    begun.processes = stopping->processes;
    begun.progress = std::move(stopping->done);
  } else {
    begun.status = std::unexpected(stopping.error());
  }
  return begun;
}

std::vector<BegunAction> begin_stop(FaultedNode& node, const ActionBatch& together) {
  const PreparedAction& prepared = *together.front();
  return {prepared.cgroup ? stop_cgroup(node, prepared.action, *prepared.cgroup) : stop_unit(node, prepared.action)};
}

}  // namespace

const NodeAction kStopAction{.prepare = prepare_stop, .begin = begin_stop};

}  // namespace zq
