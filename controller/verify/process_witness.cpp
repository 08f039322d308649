#include "controller/verify/process_witness.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

#include "controller/plan/faults.h"
#include "controller/verify/evidence.h"
#include "controller/verify/path_matrix.h"
#include "experiments/format/experiment/process_target.h"

namespace zq {
namespace {

// Tolerance for comparing one node's timestamps, which are converted with clock offsets estimated at different times.
constexpr Nanos kOffsetDrift = std::chrono::milliseconds(50);

// A query's results between the completion of a process fault's step (such as a kill) and the start of its undo.
struct QueryView {
  bool answered_before = false;  // some query before the fault got an answer
  bool answered_last = false;    // the last query before the fault got an answer
  std::optional<MonoTime> first_silence, last_answer;
};

class WitnessSearch {
 public:
  WitnessSearch(const Plan& plan, const Cluster& cluster, const ProcessEvidence& evidence)
      : plan_(plan), cluster_(cluster), evidence_(evidence), names_(cluster) {
    for (const ProcessRecord& record : evidence.steps) records_[record.node].push_back(&record);
    for (const LivenessQuery& query : evidence.queries) {
      queries_[query.node][query.system].push_back(&query);
    }
  }

  ProcessWitnesses run() {
    for (const ProcessStep& step : plan_.processes) {
      for (const NodeId node : step.nodes) {
        if (step.hook.empty()) {
          check_processes(step, node);
        } else {
          check_hook(step, node);
        }
      }
    }
    if (!kept_writes_.empty()) {
      found_.findings.add({FindingCode::kMilderThanPowerLoss,
                           fmt::format("unsynced writes were kept on {}; a real power failure would lose them",
                                       list_nodes(cluster_, kept_writes_, 5))});
    }
    return std::move(found_);
  }

 private:
  void check_processes(const ProcessStep& step, NodeId node) {
    std::optional<MonoTime> done;
    for (const ProcessRecord* record : records_of(step, node)) {
      if (!find_process_verb(record->step)) continue;
      // A failed action, such as a kill, is reported by assess_steps(), not here.
      if (!record->done_mono_ns || !record->error.empty()) return;
      done = std::max(done.value_or(MonoTime{}), mono_from_ns(*record->done_mono_ns));
    }
    if (!done) return;  // no step was recorded for a testbed node that runs no process
    if (step.loses_power) check_power(step, node);
    const bool may_answer = facts_of(step.verb).effect == ProcessEffect::kNone;
    bool queried = false;
    for (const auto& [system, queries] : queries_[node]) {
      if (may_answer || (!step.system.empty() && step.system != system)) continue;
      std::vector<const LivenessQuery*> affected = queries;
      const SystemSpec* const spec = cluster_.find_system(system);
      if (!step.part.empty() && step.part != spec->kind && step.part != member_selector(*spec).to_string()) {
        std::erase_if(affected, [&](const LivenessQuery* query) {
          return step.component == nullptr || step.component->query != query->name;
        });
      }
      queried = (!affected.empty() && check_system(step, node, *done, affected)) || queried;
    }
    if (queried) return;
    add_witness(step, node, fmt::format("{} after {}", facts_of(step.verb).witness, since_start(step, *done)));
  }

  // The testbed reads the witness of a power failure when it starts the node again, and fails that step without it.
  void check_power(const ProcessStep& step, NodeId node) {
    const ProcessVerbFacts& facts = facts_of(ProcessVerb::kPowerOff);
    const auto cut_power = [&](const ProcessRecord* record) { return record->step == facts.name; };
    if (std::ranges::none_of(records_of(step, node), cut_power)) {
      kept_writes_.insert(node);
      return;
    }
    const std::string& name = cluster_.nodes[node].name;
    const bool was_read = std::ranges::any_of(records_[name], [&](const ProcessRecord* record) {
      return find_process_verb(record->step) == facts.undo && record->done_mono_ns && record->error.empty() &&
             mono_from_ns(record->planned_mono_ns) == evidence_.fault_at + step.undo_at;
    });
    if (was_read) {
      found_.witnesses.push_back({name, fmt::format("evidence of {}: {}", facts.name, facts.witness)});
    } else {
      add_finding(FindingCode::kNoProcessWitness, step, node,
                  fmt::format("nothing showed that the disk of {} lost its unsynced writes", name));
    }
  }

  // Checks that a system stopped answering its liveness queries. Returns false if they could not have shown the fault.
  bool check_system(const ProcessStep& step, NodeId node, MonoTime done,
                    const std::vector<const LivenessQuery*>& queries) {
    const std::string& system = step.part.empty() ? queries.front()->system : step.part;
    const std::string& name = cluster_.nodes[node].name;
    std::size_t usable = 0, answering = 0;
    MonoTime last_answer{};
    bool long_enough = false;
    for (const LivenessQuery* query : queries) {
      const QueryView view = view_of(*query, step, done);
      if (!view.answered_before) continue;
      if (view.first_silence && !view.last_answer) {
        add_witness(step, node, stopped_answering(step, system, *view.first_silence));
        return true;
      }
      ++usable;
      if (view.last_answer) ++answering;
      last_answer = std::max(last_answer, view.last_answer.value_or(MonoTime{}));
      // A liveness query may skip one interval, and detects a frozen process only when it times out.
      long_enough = long_enough || evidence_.fault_at + step.undo_at - done > 2 * query->period + query->timeout;
    }
    if (answering == 0 && !long_enough) return false;
    if (answering == usable) {
      add_finding(
          FindingCode::kTargetStillAnswers, step, node,
          fmt::format(
              "{} on {} still answered {} after the {}; check that the 'unit' or "
              "'cgroup' of this [[system]] contains the server process, and that its endpoint points to the same node",
              system, name, since_start(step, last_answer), step.name()));
    } else {
      add_finding(FindingCode::kNoProcessWitness, step, node,
                  fmt::format("no query showed that {} on {} stopped answering after the {}; make "
                              "the fault longer, or query the server without a proxy",
                              system, name, step.name()));
    }
    return true;
  }

  // A hook's effect must last until its undo command runs. A hook without one, like a reboot, ends by itself.
  bool ended_early(const ProcessStep& step, NodeId node) {
    const auto hook = std::ranges::find(cluster_.hooks, step.hook, &HookSpec::name);
    if (hook == cluster_.hooks.end() || hook->undo.empty() || has_other_step(step, node)) {
      return false;
    }
    if (const AgentSilence* off = power_off(step, node);
        off != nullptr && *off->booted_at < evidence_.fault_at + step.undo_at) {
      add_finding(FindingCode::kTargetStillAnswers, step, node,
                  fmt::format("{} had booted again {} after hook {}, before its undo command ran",
                              cluster_.nodes[node].name, since_start(step, *off->booted_at), step.hook));
      return true;
    }
    for (const auto& [system, queries] : queries_[node]) {
      for (const LivenessQuery* query : queries) {
        const QueryView view = view_of(*query, step, evidence_.fault_at + step.at);
        if (!view.answered_last || !view.first_silence || view.last_answer <= view.first_silence) {
          continue;
        }
        add_finding(FindingCode::kTargetStillAnswers, step, node,
                    fmt::format("{} on {} answered again {} after hook {}, before its undo command ran", system,
                                cluster_.nodes[node].name, since_start(step, *view.last_answer), step.hook));
        return true;
      }
    }
    for (const SilentPath& path : evidence_.silent_paths) {
      if (!path.back_at || *path.back_at >= evidence_.fault_at + step.undo_at || !is_silenced_by(step, node, path)) {
        continue;
      }
      add_finding(FindingCode::kTargetStillAnswers, step, node,
                  fmt::format("probes from {} reached {} again {} after hook {}, before its undo command ran",
                              path.from, path.to, since_start(step, *path.back_at), step.hook));
      return true;
    }
    return false;
  }

  void check_hook(const ProcessStep& step, NodeId node) {
    if (ended_early(step, node)) return;
    if (const AgentSilence* off = power_off(step, node); off != nullptr && !has_other_step(step, node)) {
      return add_witness(step, node,
                         fmt::format("the agent was silent after {}, and had a new boot ID after {}",
                                     since_start(step, off->noticed_at), since_start(step, *off->booted_at)));
    }
    const std::string command = fmt::format("hook {}{}", step.hook, ProcessRecord::kHookWitness);
    for (const ProcessRecord* record : records_of(step, node)) {
      if (record->step != command || !record->done_mono_ns || !record->error.empty()) continue;
      return add_witness(step, node, "its witness command succeeded");
    }
    for (const auto& [system, queries] : queries_[node]) {
      for (const LivenessQuery* query : queries) {
        const QueryView view = view_of(*query, step, evidence_.fault_at + step.at);
        if (!view.answered_last || !view.first_silence || has_other_step(step, node)) continue;
        return add_witness(step, node, stopped_answering(step, system, *view.first_silence));
      }
    }
    for (const SilentPath& path : evidence_.silent_paths) {
      if (!is_silenced_by(step, node, path)) continue;
      return add_witness(
          step, node,
          fmt::format("probes from {} stopped reaching {} after {}", path.from, path.to, since_start(step, path.at)));
    }
    add_finding(FindingCode::kNoHookWitness, step, node,
                fmt::format("hook {} ran for {}, but nothing showed an effect; add a 'witness' "
                            "command to the [[hook]] that exits with 0 once the hook has taken effect",
                            step.hook, cluster_.nodes[node].name));
  }

  // Returns the agent's silence during the hook if it ended with a boot, or null. Without one, only the agent was down.
  [[nodiscard]] const AgentSilence* power_off(const ProcessStep& step, NodeId node) const {
    const auto found = std::ranges::find_if(evidence_.silent_agents, [&](const AgentSilence& silence) {
      const bool is_in_time = silence.noticed_at < evidence_.fault_at + step.undo_at;  // or the undo may have caused it
      return silence.node == node && silence.hook_at == step.at && is_in_time && silence.booted_at.has_value();
    });
    return found == evidence_.silent_agents.end() ? nullptr : &*found;
  }

  [[nodiscard]] bool is_silenced_by(const ProcessStep& step, NodeId node, const SilentPath& path) const {
    const Nanos at = path.at - evidence_.fault_at;
    const auto from = names_.find(path.from), to = names_.find(path.to);
    if (at < step.at || at > step.undo_at || !from || !to) return false;
    if (*from != node && *to != node) return false;
    // The probes also stop if only the agent does.
    if (std::ranges::count(evidence_.silent_agents, node, &AgentSilence::node) > 0) return false;
    const NodeId peer = *from == node ? *to : *from;
    if (std::ranges::binary_search(step.nodes, peer) || has_other_step(step, peer) || has_other_step(step, node)) {
      return false;
    }
    const auto is_in_force = [&](const FaultSegment& segment) {
      return segment.window.from <= at && at < segment.window.until + kPathsStale;
    };
    const auto has_packet_fault = [&](NodeId here, NodeId there) {
      return std::ranges::any_of(plan_.schedules[here].entries, [&](const ScheduleEntry& entry) {
        return entry.peer == plan_.schedules[there].group && std::ranges::any_of(entry.segments, is_in_force);
      });
    };
    return !has_packet_fault(node, peer) && !has_packet_fault(peer, node);
  }

  // Returns whether another process fault or hook acts on the node at some time during `step`.
  [[nodiscard]] bool has_other_step(const ProcessStep& step, NodeId node) const {
    return std::ranges::any_of(plan_.processes, [&](const ProcessStep& other) {
      return &other != &step && other.at < step.undo_at && step.at <= other.undo_at &&
             std::ranges::binary_search(other.nodes, node);
    });
  }

  [[nodiscard]] QueryView view_of(const LivenessQuery& query, const ProcessStep& step, MonoTime done) const {
    const Nanos margin = kOffsetDrift + evidence_.clock_uncertainty;
    const MonoTime start = evidence_.fault_at + step.at, end = evidence_.fault_at + step.undo_at;
    QueryView view;
    for (const LivenessQuery::Attempt& attempt : query.attempts) {
      if (attempt.ended < start) {
        view.answered_before = view.answered_before || attempt.answered;
        view.answered_last = attempt.answered;
      } else if (!attempt.answered) {
        if (!view.first_silence && attempt.began < end) view.first_silence = attempt.ended;
      } else if (attempt.began > done + margin && attempt.ended < end - margin) {
        view.last_answer = attempt.ended;
      }
    }
    return view;
  }

  // Returns the logged actions (such as a kill or a hook command) that started the fault `step` on the node.
  std::vector<const ProcessRecord*> records_of(const ProcessStep& step, NodeId node) {
    std::vector<const ProcessRecord*> records = records_[cluster_.nodes[node].name];
    std::erase_if(records, [&](const ProcessRecord* record) {
      const Nanos off = mono_from_ns(record->planned_mono_ns) - (evidence_.fault_at + step.at);
      return record->heals || std::chrono::abs(off) > kOffsetDrift;
    });
    return records;
  }

  [[nodiscard]] std::string since_start(const ProcessStep& step, MonoTime at) const {
    const Nanos passed = std::max(Nanos{0}, at - (evidence_.fault_at + step.at));
    return format_duration(std::chrono::round<std::chrono::milliseconds>(passed));
  }

  [[nodiscard]] std::string stopped_answering(const ProcessStep& step, const std::string& system, MonoTime at) const {
    return fmt::format("{} stopped answering after {}", system, since_start(step, at));
  }

  void add_witness(const ProcessStep& step, NodeId node, const std::string& text) {
    const std::string what = step.hook.empty() ? std::string(step.name()) : "hook " + step.hook;
    found_.witnesses.push_back({cluster_.nodes[node].name, fmt::format("evidence of {}: {}", what, text)});
  }

  void add_finding(FindingCode code, const ProcessStep& step, NodeId node, std::string text) {
    found_.findings.add({code, std::move(text), cluster_.nodes[node].name, phase_at(plan_, step.at)});
  }

  const Plan& plan_;
  const Cluster& cluster_;
  const ProcessEvidence& evidence_;
  const NodeIndex names_;
  std::map<std::string, std::vector<const ProcessRecord*>> records_;                    // by node
  std::map<NodeId, std::map<std::string, std::vector<const LivenessQuery*>>> queries_;  // by system
  NodeSet kept_writes_;  // nodes of a zone-down that have no disk
  ProcessWitnesses found_;
};

}  // namespace

ProcessWitnesses find_process_witnesses(const Plan& plan, const Cluster& cluster, const ProcessEvidence& evidence) {
  return WitnessSearch(plan, cluster, evidence).run();
}

}  // namespace zq
