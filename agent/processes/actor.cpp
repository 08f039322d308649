#include "agent/processes/actor.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/os/proc.h"
#include "agent/processes/killing.h"
#include "agent/processes/node_containers.h"
#include "agent/processes/pods.h"

namespace zq {
namespace {

constexpr Nanos kCgroupEach = std::chrono::milliseconds(1);
constexpr Nanos kServiceEach = std::chrono::milliseconds(5);
constexpr Nanos kUnitEach = std::chrono::milliseconds(20);
constexpr Nanos kFreezeTimeout = std::chrono::seconds(2);
constexpr Nanos kKillTimeout = std::chrono::seconds(5);
// By default systemd kills a unit that has not stopped after 90 s.
constexpr Nanos kStopTimeout = std::chrono::seconds(100);

// Returns whether the action targets the whole node.
bool is_on_node(const ProcessAction& action) { return action.unit.empty() && action.cgroup.empty(); }

// Returns whether the action leaves its cgroup frozen.
bool freezes(const ProcessAction& action) {
  return action.verb == ProcessVerb::kPause || (!action.pod.empty() && facts_of(action.verb).keeps_down());
}

bool needs_cgroup(const ProcessAction& action) {
  if (!action.cgroup.empty()) return true;
  return action.verb == ProcessVerb::kKill || action.verb == ProcessVerb::kPause || action.verb == ProcessVerb::kResume;
}

std::vector<ProcessCgroup> cgroups_killed_by(const PreparedAction& prepared) {
  std::vector<ProcessCgroup> targets = prepared.node_containers;
  if (prepared.cgroup) targets.push_back(*prepared.cgroup);
  return targets;
}

}  // namespace

ProcessActor::ProcessActor(std::string state_dir, std::string program)
    : state_dir_(std::move(state_dir)),
      life_(fmt::format("{}-{}", ::getpid(), to_ns(mono_now()))),
      guardian_(std::move(program), state_dir_, life_) {
  if (auto boot_id = current_boot_id()) boot_id_ = std::move(*boot_id);
}

Status ProcessActor::prepare_unit(const ProcessAction& action, PreparedAction& prepared, std::string& cgroup) {
  const bool ends = action.verb == ProcessVerb::kStop || action.verb == ProcessVerb::kKill;
  if (ends && action.unit.ends_with(".scope")) {
    return fail(ErrorCode::kRefused,
                "cannot stop or kill unit {}: systemd cannot start a scope again; pause it, or "
                "target the service that creates it",
                action.unit);
  }
  ZQ_TRY(const UnitState state, units_.state(action.unit));
  ran_before_.try_emplace(action.unit, state.runs() || state.starts());
  cgroup = state.cgroup;
  if (!cgroup.empty()) ZQ_RETURN_IF_ERROR(ProcessCgroup::check_name(cgroup));
  // systemd accepts stopping an inactive unit, which would look like a fault that had no effect.
  const bool ends_it = action.verb == ProcessVerb::kStop || action.verb == ProcessVerb::kRestart;
  const bool is_away = !state.runs() && !state.starts() && !ran_before_[action.unit];
  if ((ends_it && is_away) || (cgroup.empty() && needs_cgroup(action))) {
    return fail(ErrorCode::kRefused, "unit {} has no processes: it is {}", action.unit, state.active);
  }
  // The unit name may be an alias. The cgroup path has the real name.
  if (!cgroup.empty()) prepared.touched.push_back(cgroup.substr(cgroup.rfind('/') + 1));
  if (action.verb == ProcessVerb::kRestart) {
    ZQ_TRY(const auto along, units_.query([&](Units& all) { return all.dependants(action.unit, true); }));
    prepared.touched.insert(prepared.touched.end(), along.begin(), along.end());
  }
  if (ends && action.unit.ends_with(".service")) prepared.services.push_back(action.unit);
  return ends && ran_before_[action.unit] ? record_restart(action.unit, prepared) : Status{};
}

Status ProcessActor::record_restart(const std::string& unit, PreparedAction& prepared) {
  const ProcessAction& action = prepared.action;
  const bool stops = action.verb == ProcessVerb::kStop;
  ZQ_TRY(auto owed, units_.query([&](Units& units) { return units.dependants(unit, stops); }));
  owed.insert(owed.begin(), unit);
  for (const std::string& undo : owed) {
    const ProcessUndoRecord undo_record{ProcessUndoRecord::What::kStopped, undo, action.at};
    if (contains(prepared.undo_records, undo_record)) continue;
    ZQ_TRY(const auto triggers, units_.learn_triggers(undo));
    for (const std::string& trigger : triggers) {
      prepared.undo_records.push_back({ProcessUndoRecord::What::kStopped, trigger, action.at});
    }
    prepared.undo_records.push_back(undo_record);
    prepared.touched.push_back(undo);
    if (undo != action.unit) dependants_[action.unit].try_emplace(undo, false);
  }
  return {};
}

Status ProcessActor::prepare_node_containers(PreparedAction& prepared) {
  ZQ_TRY(auto found, find_node_containers());
  ZQ_TRY(const auto node_containers, units_.with_users(std::move(found)));
  for (const std::string& name : node_containers) {
    ZQ_RETURN_IF_ERROR(ProcessCgroup::check_name(name));
    const auto cgroup = ProcessCgroup::find(name);
    if (!cgroup) continue;  // the cgroup was removed in the meantime
    prepared.node_containers.push_back(*cgroup);
    prepared.undo_records.push_back({ProcessUndoRecord::What::kPaused, name, prepared.action.at});
    if (!name.ends_with(".service")) continue;
    const std::string service = name.substr(name.rfind('/') + 1);
    prepared.services.push_back(service);
    ZQ_RETURN_IF_ERROR(record_restart(service, prepared));
  }
  return {};
}

Result<PreparedAction> ProcessActor::prepare(const ProcessAction& action) {
  PreparedAction prepared{.action = action, .cgroup = std::nullopt, .undo_records = {}};
  if (is_on_node(action)) {
    if (action.verb == ProcessVerb::kKill) ZQ_RETURN_IF_ERROR(prepare_node_containers(prepared));
    return prepared;
  }
  std::string cgroup = action.cgroup;
  if (!action.unit.empty()) {
    ZQ_RETURN_IF_ERROR(prepare_unit(action, prepared, cgroup));
  } else if (!action.pod.empty()) {
    ZQ_RETURN_IF_ERROR(check_guardian_survives());
    ZQ_TRY(cgroup, find_pod_cgroup(action.cgroup));
    prepared.touched.push_back(cgroup.substr(1));
  } else if (action.verb == ProcessVerb::kStart || action.verb == ProcessVerb::kRestart) {
    return fail(ErrorCode::kInput, "{}: only systemd's units can be started or restarted, but the target is a cgroup",
                to_string(action));
  }
  if (!needs_cgroup(action)) return prepared;
  ZQ_TRY(prepared.cgroup, ProcessCgroup::find(cgroup));
  const ProcessUndoRecord pause{ProcessUndoRecord::What::kPaused, prepared.cgroup->name(), action.at};
  const bool freezer = freezes(action) || action.verb == ProcessVerb::kResume;
  if (freezer && !has_paused(*prepared.cgroup) && prepared.cgroup->freeze_requested()) {
    return fail(ErrorCode::kRefused, "{}: the cgroup is frozen already, but not by this run", to_string(action));
  }
  // A kill freezes its cgroups first, so like a pause it needs an undo record, which thaws them after an agent crash.
  if (freezes(action) || action.verb == ProcessVerb::kKill) {
    prepared.undo_records.push_back(pause);
  }
  return prepared;
}

bool ProcessActor::has_paused(const ProcessCgroup& cgroup) const {
  return std::ranges::any_of(undo_records_, [&](const UndoRecord& undo_record) {
    return undo_record.begun && undo_record.what.what == ProcessUndoRecord::What::kPaused &&
           undo_record.what.name == cgroup.name();
  });
}

Status ProcessActor::write_journal() {
  ProcessJournal journal{life_, boot_id_, {}};
  for (const auto& undo_record : undo_records_) journal.undo_records.push_back(undo_record.what);
  ZQ_RETURN_IF_ERROR(write_process_journal(state_dir_, journal));
  journal_is_old_ = false;
  return {};
}

// The guardian process, which reverts faults if the agent dies, is needed only while there is something to revert.
Status ProcessActor::keep_guardian() { return undo_records_.empty() ? Status{} : guardian_.keep(); }

Status ProcessActor::record_undo(const std::vector<PreparedAction>& actions) {
  // `actions` replaces all pending actions, so drop the undo records of those that have not begun.
  std::erase_if(undo_records_, [](const UndoRecord& undo_record) { return !undo_record.begun; });
  for (const auto& prepared : actions) {
    for (const ProcessUndoRecord& undo_record : prepared.undo_records) undo_records_.push_back({undo_record, false});
  }
  ZQ_RETURN_IF_ERROR(keep_guardian());
  return write_journal();
}

std::vector<BegunAction> ProcessActor::begin(const std::vector<const PreparedAction*>& together) {
  for (const PreparedAction* prepared : together) {
    for (auto& undo_record : undo_records_) {
      if (contains(prepared->undo_records, undo_record.what)) undo_record.begun = true;
    }
    for (const std::string& service : prepared->services) units_.hold(service);
  }
  std::vector<BegunAction> begun;
  const ProcessVerb verb = together.front()->action.verb;
  for (const PreparedAction* prepared : together) forget_paused(*prepared);
  if (verb == ProcessVerb::kKill) {
    begun = kill(together);
  } else {
    for (const PreparedAction* prepared : together) {
      begun.push_back(prepared->cgroup ? begin_cgroup(*prepared) : begin_unit(prepared->action));
    }
  }
  for (BegunAction& action : begun) {
    if (!action.status) action.progress = nullptr;
  }
  return begun;
}

// Stops checking that a cgroup stays paused when the run acts on it or on an ancestor, or pauses it again.
void ProcessActor::forget_paused(const PreparedAction& prepared) {
  pauses_.forget([&](const ProcessCgroup& cgroup) {
    if (prepared.action.verb == ProcessVerb::kPause) {
      return prepared.cgroup && cgroup.name() == prepared.cgroup->name();
    }
    return is_on_node(prepared.action) ||
           (prepared.cgroup && (cgroup.name() + "/").starts_with(prepared.cgroup->name() + "/"));
  });
}

std::vector<BegunAction> ProcessActor::kill(const std::vector<const PreparedAction*>& together) {
  std::vector<KillTarget> targets;
  for (const PreparedAction* prepared : together) {
    targets.push_back({.cgroups = cgroups_killed_by(*prepared),
                       .whole_node = is_on_node(prepared->action),
                       .powerless = prepared->powerless});
    // The kubelet would restart the containers at once. In a frozen cgroup they cannot start.
    if (freezes(prepared->action)) targets.back().status = prepared->cgroup->freeze(true);
  }
  MonoTime at;
  kill_together(targets, [&] {
    at = mono_now();
    std::vector<std::string> services;
    for (const PreparedAction* prepared : together) {
      services.insert(services.end(), prepared->services.begin(), prepared->services.end());
    }
    units_.disarm(services);
  });
  std::vector<BegunAction> all;
  for (std::size_t i = 0; i < together.size(); ++i) {
    const ProcessAction& action = together[i]->action;
    for (std::size_t j = 0; j < targets[i].cgroups.size(); ++j) {
      const std::string& name = targets[i].cgroups[j].name();
      const bool is_unit = !action.unit.empty() || name.ends_with(".service");
      if (!is_unit && action.pod.empty() && !targets[i].processes[j].empty()) killed_[name] = targets[i].commands[j];
    }
    BegunAction& begun = all.emplace_back();
    begun.processes = targets[i].count();
    begun.status = targets[i].status;
    if (begun.processes == 0 && !is_on_node(action)) {
      begun.status = fail(ErrorCode::kNotFound, "{}: there is no process", to_string(action));
    }
    // Killing a service takes longer than killing a plain cgroup: systemd cleans up before it reports it as inactive.
    const std::vector<std::string>& services = together[i]->services;
    begun.poll_interval = services.empty() ? kCgroupEach : kServiceEach;
    begun.time_limit = services.empty() ? kKillTimeout : kStopTimeout;
    begun.progress = [this, dying = targets[i], services, at]() -> Result<bool> {
      if (!dying.gone()) return false;
      bool down = true;
      for (const std::string& service : services) {
        ZQ_TRY(const bool stays, units_.is_down(service, at));
        down = down && stays;
      }
      return down;
    };
  }
  return all;
}

// Starts the services that systemd stopped together with `unit`. Returns true once all of them run.
Result<bool> ProcessActor::start_dependants(const std::string& unit) {
  bool all = true;
  for (auto& [name, reported] : dependants_[unit]) {
    ZQ_TRY(const UnitState state, units_.state(name));
    if (state.runs()) continue;
    all = false;
    if (state.job || state.starts() || state.active == "deactivating") continue;
    if (reported) {
      return fail(ErrorCode::kUnavailable,
                  "cannot restart unit {}, which stopped together with {}: it is {}; see "
                  "journalctl -u {}",
                  name, unit, state.active, name);
    }
    ZQ_RETURN_IF_ERROR(units_.start(name));
    reported = true;
  }
  return all;
}

BegunAction ProcessActor::begin_cgroup(const PreparedAction& prepared) {
  const ProcessCgroup& cgroup = *prepared.cgroup;
  const std::vector<int> before = cgroup.processes();
  BegunAction begun;
  begun.processes = before.size();
  begun.poll_interval = kCgroupEach;
  if (before.empty() && prepared.action.verb != ProcessVerb::kResume) {
    begun.status = fail(ErrorCode::kNotFound, "{}: there is no process", to_string(prepared.action));
    return begun;
  }
  if (!prepared.action.pod.empty() && !cgroup.exists()) {  // deleted during the fault
    begun.progress = [] { return Result<bool>(true); };
    return begun;
  }
  switch (prepared.action.verb) {
    case ProcessVerb::kRestart:
    case ProcessVerb::kStop:
      begun.status = cgroup.terminate();
      begun.time_limit = kStopTimeout;
      begun.progress = [this, action = prepared.action,
                        dying = KillTarget{.cgroups = {cgroup}, .processes = {before}}] {
        return action.pod.empty() ? Result<bool>(dying.gone()) : finish_pod(action, dying);
      };
      break;
    case ProcessVerb::kPause:
      begun.status = cgroup.freeze(true);
      begun.time_limit = kFreezeTimeout;
      begun.progress = [cgroup]() -> Result<bool> {
        if (cgroup.frozen()) return true;
        if (cgroup.freeze_requested()) return false;
        return fail(ErrorCode::kCancelled, "cgroup {} was resumed before it was completely frozen", cgroup.name());
      };
      break;
    default:
      begun.status = cgroup.freeze(false);
      begun.time_limit = kFreezeTimeout;
      begun.progress = [cgroup]() -> Result<bool> { return !cgroup.frozen(); };
      break;
  }
  return begun;
}

Result<bool> ProcessActor::finish_pod(const ProcessAction& action, const KillTarget& dying) {
  const ProcessCgroup& cgroup = dying.cgroups.front();
  if (freezes(action) && !has_paused(cgroup)) {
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

// Ends a simulated power loss: restarts the services that it killed, before other units that may need them.
BegunAction ProcessActor::begin_node() {
  BegunAction begun;
  begun.poll_interval = kUnitEach;
  begun.time_limit = kStopTimeout;
  for (const auto& [name, reported] : dependants_[""]) units_.release(name);
  begun.progress = [this, alive = find_node_containers()]() -> Result<bool> {
    ZQ_TRY(const bool started, start_dependants(""));
    if (!started || !alive || alive->empty()) return started;
    return fail(ErrorCode::kUnavailable, "containers ran on the node during its simulated power loss: {}",
                fmt::join(*alive, ", "));
  };
  return begun;
}

BegunAction ProcessActor::begin_unit(const ProcessAction& action) {
  if (is_on_node(action)) return begin_node();
  BegunAction begun;
  begun.poll_interval = kUnitEach;
  begun.time_limit = kStopTimeout;
  if (action.verb == ProcessVerb::kStop) {
    const auto state = units_.state(action.unit);
    // If this run also stopped a unit that this one depends on, this one has two undo records (pending restarts).
    const auto stops_of_it = std::ranges::count_if(undo_records_, [&](const UndoRecord& undo_record) {
      return undo_record.begun && undo_record.what.what == ProcessUndoRecord::What::kStopped &&
             undo_record.what.name == action.unit;
    });
    if (state && !state->runs() && !state->starts() && stops_of_it < 2) {
      begun.status = fail(ErrorCode::kNotFound, "{}: it is {} already", to_string(action), state->active);
    } else if (auto stopping = units_.stop(action.unit)) {
      begun.processes = stopping->processes;
      begun.progress = std::move(stopping->done);
    } else {
      begun.status = tl::unexpected(stopping.error());
    }
    return begun;
  }
  units_.release(action.unit);
  for (const auto& [name, reported] : dependants_[action.unit]) units_.release(name);
  begun.status = action.verb == ProcessVerb::kStart
                     ? units_.start(action.unit)
                     : units_.query([&](Units& units) { return units.restart(action.unit); });
  begun.progress = [this, action]() -> Result<bool> {
    ZQ_TRY(const UnitState state, units_.state(action.unit));
    if (state.job) return false;
    if (state.active == "failed") {
      return fail(ErrorCode::kKernel, "{}: systemd reports that the unit is {}; see journalctl -u {}",
                  to_string(action), state.active, action.unit);
    }
    return action.verb == ProcessVerb::kStart ? start_dependants(action.unit) : Result<bool>(true);
  };
  return begun;
}

void ProcessActor::finished(const PreparedAction& prepared) {
  const ProcessVerb verb = prepared.action.verb;
  const std::string& unit = prepared.action.unit;
  const auto before = undo_records_.size();
  if (freezes(prepared.action)) return pauses_.add(*prepared.cgroup, /*may_end=*/!prepared.action.pod.empty());
  if (verb == ProcessVerb::kStart) {
    std::vector<std::string> started{unit};
    for (const auto& [name, reported] : dependants_[unit]) started.push_back(name);
    for (std::size_t i = 0, count = started.size(); i < count; ++i) {
      for (const std::string& trigger : units_.triggers(started[i])) started.push_back(trigger);
    }
    std::erase_if(undo_records_, [&](const UndoRecord& undo_record) {
      return undo_record.begun && undo_record.what.what == ProcessUndoRecord::What::kStopped &&
             contains(started, undo_record.what.name);
    });
    dependants_.erase(unit);
  } else if (verb == ProcessVerb::kResume) {
    std::erase_if(undo_records_, [&](const UndoRecord& undo_record) {
      return undo_record.begun && undo_record.what.what == ProcessUndoRecord::What::kPaused &&
             undo_record.what.name == prepared.cgroup->name();
    });
  } else if (verb == ProcessVerb::kKill) {
    // The kill's cgroups no longer need thawing. Remove only one undo record: a simultaneous pause has the same one.
    for (const ProcessCgroup& cgroup : cgroups_killed_by(prepared)) {
      const UndoRecord still{{ProcessUndoRecord::What::kPaused, cgroup.name(), prepared.action.at}, true};
      const auto owed = std::find(undo_records_.begin(), undo_records_.end(), still);
      if (owed != undo_records_.end()) undo_records_.erase(owed);
    }
  }
  journal_is_old_ = journal_is_old_ || undo_records_.size() != before;
}

BegunAction ProcessActor::expect_running(const std::string& unit) {
  BegunAction begun;
  begun.poll_interval = kUnitEach;
  begun.time_limit = kStopTimeout;
  begun.progress = [this, unit]() -> Result<bool> {
    ZQ_TRY(const UnitState state, units_.state(unit));
    if (state.job || state.starts() || state.active == "deactivating") return false;
    if (state.runs()) return true;
    return fail(ErrorCode::kKernel, "the unit was started again after the fault, but is {}; see journalctl -u {}",
                state.active, unit);
  };
  return begun;
}

std::vector<std::string> ProcessActor::tend() {
  std::vector<std::string> returned = units_.take_returned();
  for (std::string& line : pauses_.take_disturbed()) returned.push_back(std::move(line));
  if (journal_is_old_) {
    if (auto written = write_journal(); !written) spdlog::error("{}", written.error().message);
  }
  if (auto kept = keep_guardian(); !kept) spdlog::error("{}", kept.error().message);
  return returned;
}

std::vector<ProcessResult> ProcessActor::settle_all() {
  units_.release_all();
  pauses_ = {};
  std::vector<ProcessResult> undone;
  std::vector<UndoRecord> rest;
  for (const auto& undo_record : undo_records_) {
    if (!undo_record.begun) continue;
    const bool paused = undo_record.what.what == ProcessUndoRecord::What::kPaused;
    const auto line = settle(undo_record.what);
    if (line && line->empty()) continue;
    ProcessResult& result = undone.emplace_back();
    result.action.verb = paused ? ProcessVerb::kResume : ProcessVerb::kStart;
    (paused ? result.action.cgroup : result.action.unit) = undo_record.what.name;
    result.began = result.done = mono_now();
    if (!line) result.error = line.error().message;
    if (!line) rest.push_back(undo_record);
    spdlog::log(line ? spdlog::level::info : spdlog::level::err, "{}", line ? *line : line.error().message);
  }
  undo_records_ = std::move(rest);
  if (auto written = write_journal(); !written) spdlog::error("{}", written.error().message);
  return undone;
}

}  // namespace zq
