#include "results/verdict/invariants/crashes.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/process_action.h"
#include "results/store/events.h"
#include "results/verdict/busy_machine.h"
#include "results/verdict/expectations/judge.h"

namespace zq::invariants {
namespace {

// A node's times differ from the planned ones by less than this.
constexpr Nanos kStepSlack = std::chrono::seconds(1);

// What a run recorded about the system's server on one node, or in one pod.
struct ServerRecord {
  const Series* up = nullptr;
  const Series* restarts = nullptr;
  const Series* serves = nullptr;  // only if it served before the faults, which a standby may not
  std::vector<const ProcessRecord*> steps;
};

// An observation that a server has exited between two instants.
struct ServerExit {
  MonoTime last_up, seen;
  bool is_back = false;  // it was seen as a restart, and not as downtime
};

using ServersByPlace = std::map<std::pair<std::string, std::string>, ServerRecord>;  // node, pod

ServersByPlace servers_of(const Evaluation& run, const RecordedSystem& system) {
  ServersByPlace servers;
  for (const Series& series : run.recorded.series) {
    if (label_of(series, "system") != system.name) continue;
    ServerRecord& server = servers[{label_of(series, "node"), label_of(series, "pod")}];
    if (series.signal == signals::kProcessUp) server.up = &series;
    if (series.signal == signals::kProcessRestarts) server.restarts = &series;
    const bool is_service = series.signal == signals::kCoordinatorServes || series.signal == signals::kMasterServes;
    if (is_service && series.at(run.faulty.from - kStepSlack) > 0.0) server.serves = &series;
  }
  for (const ProcessRecord& step : run.recorded.processes) {
    for (auto at = servers.lower_bound({step.node, ""}); at != servers.end() && at->first.first == step.node; ++at)
      at->second.steps.push_back(&step);
  }
  std::erase_if(servers, [](const auto& entry) { return entry.second.up == nullptr; });
  return servers;
}

// Returns the exits in the order in which they were seen. A server that has never been up has not exited.
std::vector<ServerExit> exits_of(const ServerRecord& server, Stretch whole) {
  const Stretches up = where(*server.up, is_up, whole);
  std::vector<ServerExit> exits;
  const auto add = [&](MonoTime seen, bool is_back) {
    const auto later = std::ranges::lower_bound(up, seen, {}, &Stretch::from);
    if (later != up.begin()) exits.push_back({std::min(std::prev(later)->until, seen), seen, is_back});
  };
  for (const Stretch& down : where(*server.up, is_down, whole)) add(down.from, false);
  if (server.restarts != nullptr) {
    for (const MonoTime seen : rises(*server.restarts)) add(seen, true);
  }
  std::ranges::sort(exits, {}, &ServerExit::seen);
  return exits;
}

// Returns when a server must have started. It may need its peers for that, so faults that begin meanwhile add time.
MonoTime start_deadline(const Evaluation& run, const RecordedSystem& system, MonoTime healed) {
  const Nanos allowed = run.time_to_rejoin(system, /*must_start=*/true);
  for (const FaultProof& fault : run.faults) {
    if (in_force(fault).from < healed + allowed) healed = std::max(healed, in_force(fault).until);
  }
  return healed + allowed;
}

// Returns when the last step of a fault was done. The old process may answer until a slow stop or restart is done.
MonoTime steps_done(const ServerRecord& server, Stretch fault) {
  MonoTime done = fault.until;
  for (const ProcessRecord* step : server.steps) {
    if (step->done_mono_ns && mono_from_ns(step->planned_mono_ns) <= fault.until + kStepSlack)
      done = std::max(done, mono_from_ns(*step->done_mono_ns));
  }
  return done;
}

// The exits that a kill, stop, restart or hook explains.
struct ExitExcuse {
  MonoTime from;
  MonoTime replaced;  // a process that is up after this is not one that the fault ends
  MonoTime healthy;   // until then, a server that stays up may restart its parts, as Patroni does to rewind PostgreSQL

  [[nodiscard]] bool covers(const ServerExit& exit) const {
    return from <= exit.seen && exit.last_up <= (exit.is_back ? healthy : std::min(replaced, healthy));
  }
};

ExitExcuse excuse_of(const ServerRecord& server, std::span<const ServerExit> exits, Stretch fault, MonoTime deadline) {
  const auto first = std::ranges::lower_bound(exits, fault.from, {}, &ServerExit::seen);
  if (first == exits.end()) return {fault.from, fault.until, fault.until};
  const Series& health = server.serves != nullptr ? *server.serves : *server.up;
  // The old process's last answers count for a while after its exit.
  const MonoTime done = steps_done(server, fault);
  const MonoTime settled = std::max(done + kStepSlack, std::min(done, first->seen) + health.stale_after);
  const Stretches healthy = where(health, is_up, {settled, deadline});
  ExitExcuse excuse{fault.from, std::max(settled, first->seen), healthy.empty() ? deadline : healthy.front().from};
  // A restart between two polls shows only when a slower query finds the new process.
  if (first->is_back && first->seen <= deadline) excuse.healthy = std::max(excuse.healthy, first->seen);
  return excuse;
}

std::vector<ServerExit> crashes_of(const Evaluation& run, const RecordedSystem& system, const std::string& node,
                                   const ServerRecord& server) {
  const std::vector<ServerExit> exits = exits_of(server, run.whole);
  std::vector<ServerExit> crashes = exits;
  if (!run.recorded.run.fault_mono_ns) return crashes;
  const MonoTime start = mono_from_ns(*run.recorded.run.fault_mono_ns);
  const MonoTime healed = mono_from_ns(run.recorded.healed_mono_ns());
  for (const RecordedStep& step : run.recorded.plan.steps) {
    const bool is_target = step.nodes.contains(node) && (step.system.empty() || step.system == system.name);
    const Stretch fault{start + Nanos{step.at_ns} - kStepSlack, std::min(start + Nanos{step.undo_at_ns}, healed)};
    if (!is_target || fault.from >= healed || step.effect == ProcessEffect::kNone) continue;
    if (step.effect == ProcessEffect::kFrozen) {
      // A watchdog may replace a paused server, but one that is resumed has no reason to exit.
      std::erase_if(crashes,
                    [&](const ServerExit& exit) { return fault.from <= exit.seen && exit.seen <= fault.until; });
    } else {
      const ExitExcuse excuse = excuse_of(server, exits, fault, start_deadline(run, system, fault.until));
      std::erase_if(crashes, [&](const ServerExit& exit) { return excuse.covers(exit); });
    }
  }
  return crashes;
}

// Returns when the run had undone all its steps on the node. It does not undo the kill of a plain cgroup, or some
// hooks.
std::optional<MonoTime> started_again(const ServerRecord& server) {
  std::optional<MonoTime> last;
  std::set<std::string> ended;  // targets
  for (const ProcessRecord* step : server.steps) {
    if (!step->done_mono_ns || !step->error.empty()) continue;
    last = mono_from_ns(*step->done_mono_ns);
    const auto verb = find_process_verb(step->step);
    if (!step->heals && (!verb || facts_of(*verb).undo)) {
      ended.insert(step->target);
    } else if (step->by_agent) {
      ended.erase(step->target);
    } else {
      ended.clear();  // a testbed or a hook brings back the whole node
    }
  }
  return ended.empty() ? last : std::nullopt;
}

// Checks that a server which a fault had ended, and which the run started again, is not down at the end.
void check_return(Evaluation& run, const RecordedSystem& system, const std::string& node, const ServerRecord& server) {
  const Stretches up = where(*server.up, is_up, run.whole), down = where(*server.up, is_down, run.whole);
  if (up.empty() || down.empty() || down.back().from < up.back().from) return;
  const std::optional<MonoTime> started = started_again(server);
  if (!started) return;
  const std::string text = fmt::format("The server of {} on {} should have started again, but was down {}", system.name,
                                       node, run.when(down.back().until));
  // A hook that showed no effect may have done anything, so nothing says that its undo has started the server.
  if (findings_in(run.recorded.events).nodes(FindingCode::kNoHookWitness).contains(node)) {
    run.doubts.emplace(Invariant::kProcessCrashed, text + "; the hook on that node is unproven");
    return;
  }
  const bool is_overdue = down.back().until > start_deadline(run, system, *started);
  if (is_overdue && !was_short_of_cpu(run.recorded.series, *started, down.back().until)) {
    // No timeout of an election or of a connection keeps a process from running, so only its start can be assumed.
    run.add(Invariant::kProcessCrashed, text, {{*started, down.back().until}}, system, node).assumptions =
        run.assumed(system, {"start_max"});
  } else {
    run.doubts.emplace(Invariant::kProcessCrashed, text);
  }
}

// Returns why an exit may be no eviction by a fault, although a pod of its node was replaced; or else an empty text.
// The record has only the node of a replacement.
std::string doubt_about_eviction(const Evaluation& run, const std::string& node, MonoTime at) {
  std::set<std::pair<std::string, std::string>> members;
  for (const Series& series : run.recorded.series) {
    if (series.signal == signals::kProcessUp && label_of(series, "node") == node && series.labels.contains("pod"))
      members.emplace(label_of(series, "system"), label_of(series, "pod"));
  }
  if (members.size() > 1) return "it or another pod of its node was replaced";
  const bool was_hit = std::ranges::any_of(
      run.faults, [&](const FaultProof& fault) { return contains(fault.hit, node) && in_force(fault).from < at; });
  return was_hit ? "" : "the pod was replaced, although no fault had hit its node";
}

}  // namespace

void check_crashes(Evaluation& run, const RecordedSystem& system) {
  if (system.promises.exits_by_design) return;
  // A crash only restarts the container.
  const std::set<std::string> with_replacement = findings_in(run.recorded.events).nodes(FindingCode::kMemberReplaced);
  for (const auto& [place, server] : servers_of(run, system)) {
    const auto& [node, pod] = place;
    run.observed(Invariant::kProcessCrashed, server.up->at(run.whole.until - Nanos{1}) > 0.0);
    std::vector<ServerExit> crashes = crashes_of(run, system, node, server);
    if (!pod.empty() && !crashes.empty() && with_replacement.contains(node)) {
      if (const std::string doubt = doubt_about_eviction(run, node, crashes.front().seen); !doubt.empty()) {
        run.doubts.emplace(Invariant::kProcessCrashed,
                           fmt::format("The server of {} in pod {} exited {}; {}", system.name, pod,
                                       run.when(crashes.front().seen), doubt));
      }
      run.observed(Invariant::kProcessCrashed, false);
      // The downtime and the restart are the same exit. Later ones are those of the replacement.
      const MonoTime evicted = crashes.front().last_up;
      std::erase_if(crashes, [&](const ServerExit& exit) { return exit.last_up == evicted; });
    }
    if (crashes.empty()) {
      check_return(run, system, node, server);
      continue;
    }
    const MonoTime at = crashes.front().seen;
    const std::string text = fmt::format("The server of {} {} exited by itself, {}", system.name,
                                         pod.empty() ? "on " + node : "in pod " + pod, run.when(at));
    run.add(Invariant::kProcessCrashed, text, {{at, at}}, system, node);
  }
}

}  // namespace zq::invariants
