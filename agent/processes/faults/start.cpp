// The undo of `kill` and `stop`, and the fault `restart`. Both let systemd start a unit.
#include <fmt/ranges.h>

#include <algorithm>
#include <thread>

#include "agent/processes/faults/node_fault.h"
#include "agent/processes/node_containers.h"

namespace zq {
namespace {

constexpr Nanos kNoticed = std::chrono::seconds(1);

Status prepare_start(FaultedNode& node, PreparedAction& prepared) {
  const ProcessAction& action = prepared.action;
  if (is_on_node(action)) return {};
  if (action.unit.empty() && action.pod.empty()) {
    return fail(ErrorCode::kInput, "{}: only systemd's units can be started or restarted, but the target is a cgroup",
                to_string(action));
  }
  return prepare_target(node, prepared, /*needs_cgroup=*/false);
}

Status prepare_restart(FaultedNode& node, PreparedAction& prepared) {
  ZQ_RETURN_IF_ERROR(prepare_start(node, prepared));
  const ProcessAction& action = prepared.action;
  if (action.unit.empty()) return {};
  ZQ_TRY(const auto along, node.units.query([&](Units& all) { return all.dependants(action.unit, true); }));
  prepared.touched.insert(prepared.touched.end(), along.begin(), along.end());
  return {};
}

// Starts the services that systemd stopped together with `unit`. Returns true once all of them run.
Result<bool> start_dependants(FaultedNode& node, const std::string& unit) {
  bool all = true;
  for (auto& [name, start_requested] : node.dependants[unit]) {
    ZQ_TRY(const UnitState state, node.units.state(name));
    if (state.runs()) continue;
    all = false;
    if (state.job || state.starts() || state.active == "deactivating") continue;
    if (start_requested) {
      return fail(ErrorCode::kUnavailable,
                  "cannot restart unit {}, which stopped together with {}: it is {}; see "
                  "journalctl -u {}",
                  name, unit, state.active, name);
    }
    ZQ_RETURN_IF_ERROR(node.units.start(name));
    start_requested = true;
  }
  return all;
}

// Ends a simulated power loss: restarts the services that it killed, before other units that may need them.
BegunAction start_node(FaultedNode& node) {
  BegunAction begun;
  begun.poll_interval = kUnitEach;
  begun.time_limit = kStopTimeout;
  for (const auto& [name, start_requested] : node.dependants[""]) node.units.release(name);
  begun.progress = [&node, alive = find_node_containers()]() -> Result<bool> {
    ZQ_TRY(const bool started, start_dependants(node, ""));
    if (!started || !alive || alive->empty()) return started;
    return fail(ErrorCode::kUnavailable, "containers ran on the node during its simulated power loss: {}",
                fmt::join(*alive, ", "));
  };
  return begun;
}

BegunAction start_unit(FaultedNode& node, const ProcessAction& action) {
  BegunAction begun{.poll_interval = kUnitEach, .time_limit = kStopTimeout};
  node.units.release(action.unit);
  for (const auto& [name, start_requested] : node.dependants[action.unit]) node.units.release(name);
  begun.status = action.verb == ProcessVerb::kStart
                     ? node.units.start(action.unit)
                     : node.units.query([&](Units& units) { return units.restart(action.unit); });
  begun.progress = [&node, action]() -> Result<bool> {
    ZQ_TRY(const UnitState state, node.units.state(action.unit));
    if (state.job) return false;
    if (state.active == "failed") {
      return fail(ErrorCode::kKernel, "{}: systemd reports that the unit is {}; see journalctl -u {}",
                  to_string(action), state.active, action.unit);
    }
    return action.verb == ProcessVerb::kStart ? start_dependants(node, action.unit) : Result<bool>(true);
  };
  return begun;
}

std::vector<BegunAction> begin_start(FaultedNode& node, const ActionBatch& together) {
  const ProcessAction& action = together.front()->action;
  if (!action.pod.empty()) return kResumeAction.begin(node, together);
  return {is_on_node(action) ? start_node(node) : start_unit(node, action)};
}

// The kubelet starts a pod's containers again.
std::vector<BegunAction> begin_restart(FaultedNode& node, const ActionBatch& together) {
  return together.front()->action.pod.empty() ? begin_start(node, together) : kStopAction.begin(node, together);
}

void finish_start(FaultedNode& node, const PreparedAction& prepared) {
  const std::string& unit = prepared.action.unit;
  std::vector<std::string> started{unit};
  for (const auto& [name, start_requested] : node.dependants[unit]) started.push_back(name);
  for (std::size_t i = 0, count = started.size(); i < count; ++i) {
    for (const std::string& trigger : node.units.triggers(started[i])) started.push_back(trigger);
  }
  for (const std::string& name : started) node.remove_undo(ProcessUndoRecord::What::kStopped, name);
  node.dependants.erase(unit);
}

// Returns whether the unit still appears as the instance that a fault ended at `from`. Processes take a moment to die,
// and systemd takes another to notice.
bool is_dying(Units& units, const std::string& name, const UnitState& state, MonoTime from) {
  if (!state.runs() || state.job) return false;
  const auto started = units.started_at(name);
  return started && *started < from;
}

Result<std::string> revert_stop(const ProcessUndoRecord& undo_record) {
  const std::string& name = undo_record.name;
  const MonoTime from = undo_record.from;
  ZQ_TRY(Units units, Units::connect());
  ZQ_TRY(UnitState state, units.state(name));
  // A unit that still runs long after the fault was not affected by it, so do not wait for it.
  const MonoTime deadline = std::min(mono_now() + kNoticed, from + 3 * kNoticed);
  while (mono_now() < deadline && is_dying(units, name, state, from)) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    ZQ_TRY(state, units.state(name));
  }
  // A running unit with a pending systemd job is about to be stopped, possibly after its dependants, so start it too.
  if ((state.runs() && !state.job) || state.starts()) return std::string();
  ZQ_RETURN_IF_ERROR(units.start(name));
  return fmt::format("unit {} was {}: start requested", name, state.active);
}

}  // namespace

const NodeAction kStartAction{
    .prepare = prepare_start, .begin = begin_start, .finished = finish_start, .revert = revert_stop};
const NodeAction kRestartAction{.prepare = prepare_restart, .begin = begin_restart};

}  // namespace zq
