// The fault `pause` and its undo `resume`, with the cgroup freezer. Pauses checks that a cgroup stays frozen.
#include "agent/processes/faults/node_fault.h"

namespace zq {
namespace {

constexpr Nanos kFreezeTimeout = std::chrono::seconds(2);

Status prepare_pause(FaultedNode& node, PreparedAction& prepared) {
  return prepare_target(node, prepared, /*needs_cgroup=*/true);
}

std::vector<BegunAction> begin_pause(FaultedNode& /*node*/, const ActionBatch& together) {
  const PreparedAction& prepared = *together.front();
  const ProcessCgroup& cgroup = *prepared.cgroup;
  BegunAction begun{.processes = cgroup.processes().size(), .poll_interval = kCgroupEach, .time_limit = kFreezeTimeout};
  if (begun.processes == 0) {
    begun.status = fail(ErrorCode::kNotFound, "{}: there is no process", to_string(prepared.action));
    return {begun};
  }
  begun.status = cgroup.freeze(true);
  begun.progress = [cgroup]() -> Result<bool> {
    if (cgroup.frozen()) return true;
    if (cgroup.freeze_requested()) return false;
    return fail(ErrorCode::kCancelled, "cgroup {} was resumed before it was completely frozen", cgroup.name());
  };
  return {begun};
}

Status prepare_resume(FaultedNode& node, PreparedAction& prepared) {
  ZQ_RETURN_IF_ERROR(prepare_pause(node, prepared));
  return check_freezer_is_ours(node, prepared);
}

std::vector<BegunAction> begin_resume(FaultedNode& /*node*/, const ActionBatch& together) {
  const PreparedAction& prepared = *together.front();
  const ProcessCgroup& cgroup = *prepared.cgroup;
  BegunAction begun{.processes = cgroup.processes().size(), .poll_interval = kCgroupEach, .time_limit = kFreezeTimeout};
  const bool is_deleted_pod = !prepared.action.pod.empty() && !cgroup.exists();
  if (!is_deleted_pod) begun.status = cgroup.freeze(false);
  begun.progress = [cgroup, is_deleted_pod]() -> Result<bool> { return is_deleted_pod || !cgroup.frozen(); };
  return {begun};
}

void finish_resume(FaultedNode& node, const PreparedAction& prepared) {
  node.remove_undo(ProcessUndoRecord::What::kPaused, prepared.cgroup->name());
}

Result<std::string> revert_pause(const ProcessUndoRecord& undo_record) {
  const std::string& name = undo_record.name;
  const auto cgroup = ProcessCgroup::find(name);
  // The cgroup no longer exists, so there is nothing to resume.
  if (!cgroup && cgroup.error().code == ErrorCode::kRefused) return std::string();
  if (!cgroup) return std::unexpected(cgroup.error());
  // Only for the log message. Under memory pressure, reading the freeze state may wrongly give false, so always thaw.
  const bool was_paused = cgroup->freeze_requested();
  if (auto thawed = cgroup->freeze(false); !thawed && cgroup->exists()) {
    return std::unexpected(std::move(thawed).error());
  }
  return was_paused ? fmt::format("cgroup {} was paused: resumed", name) : std::string();
}

}  // namespace

const NodeAction kPauseAction{.prepare = prepare_pause, .begin = begin_pause};
const NodeAction kResumeAction{
    .prepare = prepare_resume, .begin = begin_resume, .finished = finish_resume, .revert = revert_pause};

}  // namespace zq
