#include "agent/processes/actor.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/os/proc.h"
#include "agent/processes/journal.h"

namespace zq {

ProcessActor::ProcessActor(std::string state_dir, std::string program)
    : state_dir_(std::move(state_dir)),
      life_(fmt::format("{}-{}", ::getpid(), to_ns(mono_now()))),
      guardian_(std::move(program), state_dir_, life_) {
  if (auto boot_id = current_boot_id()) boot_id_ = std::move(*boot_id);
}

Result<PreparedAction> ProcessActor::prepare(const ProcessAction& action) {
  PreparedAction prepared{.action = action, .cgroup = std::nullopt, .undo_records = {}};
  ZQ_RETURN_IF_ERROR(node_action(action.verb).prepare(node_, prepared));
  return prepared;
}

Status ProcessActor::write_journal() {
  ProcessJournal journal{life_, boot_id_, {}};
  for (const auto& undo_record : node_.undo_records) journal.undo_records.push_back(undo_record.what);
  ZQ_RETURN_IF_ERROR(write_process_journal(state_dir_, journal));
  journal_size_ = journal.undo_records.size();
  return {};
}

// The guardian process, which reverts faults if the agent dies, is needed only while there is something to revert.
Status ProcessActor::keep_guardian() {
  if (node_.undo_records.empty()) return {};
  return guardian_.keep(std::ranges::any_of(node_.undo_records, [](const UndoRecord& undo_record) {
    return facts_of(undo_record.what.kind().verb).on_disk;
  }));
}

Status ProcessActor::record_undo(const std::vector<PreparedAction>& actions) {
  // `actions` replaces all pending actions, so drop the undo records of those that have not begun.
  std::erase_if(node_.undo_records, [](const UndoRecord& undo_record) { return !undo_record.begun; });
  for (const auto& prepared : actions) {
    for (const ProcessUndoRecord& undo_record : prepared.undo_records)
      node_.undo_records.push_back({undo_record, false});
  }
  ZQ_RETURN_IF_ERROR(keep_guardian());
  return write_journal();
}

std::vector<BegunAction> ProcessActor::begin(const ActionBatch& together) {
  for (const PreparedAction* prepared : together) {
    for (auto& undo_record : node_.undo_records) {
      if (contains(prepared->undo_records, undo_record.what)) undo_record.begun = true;
    }
    for (const std::string& service : prepared->services) node_.units.hold(service);
  }
  for (const PreparedAction* prepared : together) forget_paused(*prepared);
  return node_action(together.front()->action.verb).begin(node_, together);
}

// Stops checking that a cgroup stays paused when the run acts on it or on an ancestor, or pauses it again.
void ProcessActor::forget_paused(const PreparedAction& prepared) {
  node_.pauses.forget([&](const ProcessCgroup& cgroup) {
    if (facts_of(prepared.action.verb).effect == ProcessEffect::kFrozen) {
      return prepared.cgroup && cgroup.name() == prepared.cgroup->name();
    }
    return is_on_node(prepared.action) || (prepared.cgroup && is_in_cgroup(cgroup.name(), prepared.cgroup->name()));
  });
}

void ProcessActor::finished(const PreparedAction& prepared) {
  if (freezes(prepared.action)) return node_.pauses.add(*prepared.cgroup, /*may_end=*/!prepared.action.pod.empty());
  if (const auto finish = node_action(prepared.action.verb).finished) finish(node_, prepared);
}

BegunAction ProcessActor::expect_running(const std::string& unit) {
  BegunAction begun;
  begun.poll_interval = kUnitEach;
  begun.time_limit = kStopTimeout;
  begun.progress = [this, unit]() -> Result<bool> {
    ZQ_TRY(const UnitState state, node_.units.state(unit));
    if (state.job || state.starts() || state.active == "deactivating") return false;
    if (state.runs()) return true;
    return fail(ErrorCode::kKernel, "the unit was started again after the fault, but is {}; see journalctl -u {}",
                state.active, unit);
  };
  return begun;
}

std::vector<std::string> ProcessActor::tend() {
  std::vector<std::string> returned = node_.units.take_returned();
  for (std::string& line : node_.pauses.take_disturbed()) returned.push_back(std::move(line));
  std::erase_if(node_.witnesses, [&](const auto& witness) {
    const Status held = witness.second();
    if (!held) returned.push_back(held.error().message);
    return !held;
  });
  if (journal_size_ != node_.undo_records.size()) {
    if (auto written = write_journal(); !written) spdlog::error("{}", written.error().message);
  }
  if (auto kept = keep_guardian(); !kept) spdlog::error("{}", kept.error().message);
  return returned;
}

std::vector<ProcessResult> ProcessActor::revert_all() {
  node_.units.release_all();
  node_.pauses = {};
  node_.witnesses.clear();
  std::vector<ProcessResult> undone;
  std::vector<UndoRecord> rest;
  std::ranges::stable_sort(node_.undo_records, {}, [](const UndoRecord& undo_record) { return undo_record.what.what; });
  for (const auto& undo_record : node_.undo_records) {
    if (!undo_record.begun) continue;
    const auto line = revert_record(undo_record.what);
    if (line && line->empty()) continue;
    ProcessResult& result = undone.emplace_back();
    const UndoKind& kind = undo_record.what.kind();
    result.action.verb = kind.verb;
    result.action.*kind.target = undo_record.what.name;
    result.began = result.done = mono_now();
    if (!line) result.error = line.error().message;
    if (!line) rest.push_back(undo_record);
    spdlog::log(line ? spdlog::level::info : spdlog::level::err, "{}", line ? *line : line.error().message);
  }
  node_.undo_records = std::move(rest);
  if (auto written = write_journal(); !written) spdlog::error("{}", written.error().message);
  return undone;
}

}  // namespace zq
