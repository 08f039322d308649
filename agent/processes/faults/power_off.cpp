// The fault `zone-down` on a node with a disk: a kill that also discards what was not synced, and ends a stall. An
// agent's mounts do not reach the servers, so Testbed::restart() mounts the disk again and checks the witness.
#include "agent/os/disk.h"
#include "agent/processes/faults/node_fault.h"

namespace zq {
namespace {

Status prepare_power_off(FaultedNode& node, PreparedAction& prepared) {
  // The disk stalls briefly, so it needs a thaw if the agent dies just then.
  ZQ_RETURN_IF_ERROR(kDiskStallAction.prepare(node, prepared));
  return kKillAction.prepare(node, prepared);
}

// A node has one disk, so all actions name the same.
std::vector<BegunAction> begin_power_off(FaultedNode& node, const ActionBatch& together) {
  const std::string& path = together.front()->action.disk;
  std::vector<BegunAction> all(together.size());
  const Status held = node.end_witness(path);
  const Status cut = Disk(path).cut_power([&] { all = kKillAction.begin(node, together); });
  if (cut) node.remove_undo(ProcessUndoRecord::What::kStalled, path);
  for (BegunAction& begun : all) {
    if (begun.status) begun.status = cut ? held : cut;
  }
  return all;
}

void finish_power_off(FaultedNode& node, const PreparedAction& prepared) { kKillAction.finished(node, prepared); }

}  // namespace

const NodeAction kPowerOffAction{.prepare = prepare_power_off, .begin = begin_power_off, .finished = finish_power_off};

}  // namespace zq
