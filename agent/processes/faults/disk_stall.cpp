// The fault `disk-stall` and its undo. The witness is a child process whose synced write must hang from start to end.
#include <memory>

#include "agent/os/disk.h"
#include "agent/processes/faults/node_fault.h"

namespace zq {
namespace {

constexpr Nanos kStallEach = std::chrono::milliseconds(5);
constexpr Nanos kStallTimeout = std::chrono::seconds(5);

Status prepare_stall(FaultedNode& /*node*/, PreparedAction& prepared) {
  const ProcessAction& action = prepared.action;
  prepared.undo_records.push_back({ProcessUndoRecord::What::kStalled, action.disk, action.at});
  return Disk(action.disk).verify();
}

std::vector<BegunAction> begin_stall(FaultedNode& node, const ActionBatch& together) {
  const std::string& path = together.front()->action.disk;
  const Disk disk(path);
  Result<Subprocess> started = disk.stall().and_then([&] { return disk.start_synced_write(); });
  if (!started) return {BegunAction{.status = std::unexpected(started.error())}};
  const auto hangs = [path, writer = std::make_shared<Subprocess>(std::move(*started))]() -> Status {
    if (!writer->has_ended()) return {};
    return fail(ErrorCode::kUnavailable, "disk {} did not stay stalled: a synced write returned", path);
  };
  node.witnesses[path] = hangs;
  BegunAction begun{.poll_interval = kStallEach, .time_limit = kStallTimeout};
  // This copy keeps the child until the run ends, so that the thaw need not wait for its exit.
  begun.progress = [&node, path, disk, hangs]() -> Result<bool> {
    ZQ_RETURN_IF_ERROR(hangs());
    if (!node.witnesses.contains(path)) return fail(ErrorCode::kCancelled, "the stall ended before it held a write");
    return disk.has_pending_writes();
  };
  return {begun};
}

Status prepare_thaw(FaultedNode& /*node*/, PreparedAction& /*prepared*/) { return {}; }

std::vector<BegunAction> begin_thaw(FaultedNode& node, const ActionBatch& together) {
  const std::string& path = together.front()->action.disk;
  // A power failure has ended the stall, and the testbed may be mounting the disk just now.
  if (node.count_undo(ProcessUndoRecord::What::kStalled, path) == 0) return {BegunAction{}};
  const Status held = node.end_witness(path);
  if (const auto thawed = Disk(path).thaw(); !thawed) return {BegunAction{.status = std::unexpected(thawed.error())}};
  node.remove_undo(ProcessUndoRecord::What::kStalled, path);
  return {BegunAction{.status = held}};
}

Result<std::string> revert_stall(const ProcessUndoRecord& undo_record) {
  ZQ_TRY(const bool was_stalled, Disk(undo_record.name).thaw());
  return was_stalled ? fmt::format("disk {} was stalled: thawed", undo_record.name) : std::string();
}

}  // namespace

const NodeAction kDiskStallAction{.prepare = prepare_stall, .begin = begin_stall};
const NodeAction kDiskThawAction{.prepare = prepare_thaw, .begin = begin_thaw, .revert = revert_stall};

}  // namespace zq
