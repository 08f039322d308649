#include "agent/processes/faults/faulted_node.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/processes/pods.h"

namespace zq {
namespace {

auto is_begun_undo(ProcessUndoRecord::What what, const std::string& name) {
  return [what, &name](const FaultedNode::UndoRecord& undo_record) {
    return undo_record.begun && undo_record.what.what == what && undo_record.what.name == name;
  };
}

Status prepare_unit(FaultedNode& node, PreparedAction& prepared, bool needs_cgroup, std::string& cgroup) {
  const ProcessAction& action = prepared.action;
  const bool ends = facts_of(action.verb).keeps_down();
  if (ends && action.unit.ends_with(".scope")) {
    return fail(ErrorCode::kRefused,
                "cannot stop or kill unit {}: systemd cannot start a scope again; pause it, or "
                "target the service that creates it",
                action.unit);
  }
  ZQ_TRY(const UnitState state, node.units.state(action.unit));
  node.ran_before.try_emplace(action.unit, state.runs() || state.starts());
  cgroup = state.cgroup;
  if (!cgroup.empty()) ZQ_RETURN_IF_ERROR(ProcessCgroup::check_name(cgroup));
  // systemd accepts stopping an inactive unit, which would look like a fault that had no effect.
  const bool ends_it = facts_of(action.verb).effect == ProcessEffect::kStopped;
  const bool is_away = !state.runs() && !state.starts() && !node.ran_before[action.unit];
  if ((ends_it && is_away) || (cgroup.empty() && needs_cgroup)) {
    return fail(ErrorCode::kRefused, "unit {} has no processes: it is {}", action.unit, state.active);
  }
  // The unit name may be an alias. The cgroup path has the real name.
  if (!cgroup.empty()) prepared.touched.push_back(cgroup.substr(cgroup.rfind('/') + 1));
  if (ends && action.unit.ends_with(".service")) prepared.services.push_back(action.unit);
  return ends && node.ran_before[action.unit] ? record_restart(node, action.unit, prepared) : Status{};
}

}  // namespace

Status FaultedNode::end_witness(const std::string& target) {
  const auto witness = witnesses.extract(target);
  return witness ? witness.mapped()() : Status{};
}

std::size_t FaultedNode::count_undo(ProcessUndoRecord::What what, const std::string& name) const {
  return static_cast<std::size_t>(std::ranges::count_if(undo_records, is_begun_undo(what, name)));
}

void FaultedNode::remove_undo(ProcessUndoRecord::What what, const std::string& name) {
  std::erase_if(undo_records, is_begun_undo(what, name));
}

bool is_on_node(const ProcessAction& action) {
  return action.unit.empty() && action.cgroup.empty() && action.disk.empty();
}

bool freezes(const ProcessAction& action) {
  const ProcessVerbFacts& facts = facts_of(action.verb);
  return facts.effect == ProcessEffect::kFrozen || (!action.pod.empty() && facts.keeps_down());
}

Status prepare_target(FaultedNode& node, PreparedAction& prepared, bool needs_cgroup) {
  const ProcessAction& action = prepared.action;
  std::string cgroup = action.cgroup;
  if (!action.unit.empty()) {
    ZQ_RETURN_IF_ERROR(prepare_unit(node, prepared, needs_cgroup, cgroup));
    if (!needs_cgroup) return {};
  } else if (!action.pod.empty()) {
    ZQ_RETURN_IF_ERROR(check_guardian_survives());
    ZQ_TRY(cgroup, find_pod_cgroup(action.cgroup));
    prepared.touched.push_back(cgroup.substr(1));
  }
  ZQ_TRY(prepared.cgroup, ProcessCgroup::find(cgroup));
  // A kill freezes its cgroups first, so like a pause it needs an undo record, which thaws them after an agent crash.
  if (freezes(action) || facts_of(action.verb).kills()) {
    prepared.undo_records.push_back({ProcessUndoRecord::What::kPaused, prepared.cgroup->name(), action.at});
  }
  return freezes(action) ? check_freezer_is_ours(node, prepared) : Status{};
}

Status record_restart(FaultedNode& node, const std::string& unit, PreparedAction& prepared) {
  const ProcessAction& action = prepared.action;
  const bool stops = !facts_of(action.verb).kills();
  ZQ_TRY(auto owed, node.units.query([&](Units& units) { return units.dependants(unit, stops); }));
  owed.insert(owed.begin(), unit);
  for (const std::string& undo : owed) {
    const ProcessUndoRecord undo_record{ProcessUndoRecord::What::kStopped, undo, action.at};
    if (contains(prepared.undo_records, undo_record)) continue;
    ZQ_TRY(const auto triggers, node.units.learn_triggers(undo));
    for (const std::string& trigger : triggers) {
      prepared.undo_records.push_back({ProcessUndoRecord::What::kStopped, trigger, action.at});
    }
    prepared.undo_records.push_back(undo_record);
    prepared.touched.push_back(undo);
    if (undo != action.unit) node.dependants[action.unit].try_emplace(undo, false);
  }
  return {};
}

Status check_freezer_is_ours(const FaultedNode& node, const PreparedAction& prepared) {
  const ProcessCgroup& cgroup = *prepared.cgroup;
  if (node.count_undo(ProcessUndoRecord::What::kPaused, cgroup.name()) > 0 || !cgroup.freeze_requested()) return {};
  return fail(ErrorCode::kRefused, "{}: the cgroup is frozen already, but not by this run", to_string(prepared.action));
}

}  // namespace zq
