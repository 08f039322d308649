#include "controller/plan/processes.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "experiments/format/experiment/process_target.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

// The time for a stall's witness to hang, and for a testbed to mount a disk and start its processes.
constexpr Nanos kStallBeforePower = std::chrono::seconds(1), kRestartBeforeStall = std::chrono::seconds(2);

// The time window in which one fault acts on one node.
struct NodeFault {
  Window window;
  const Fault* fault = nullptr;
  const Component* component = nullptr;
  std::vector<SelectedPod> pods;
  bool loses_power = false;
};

bool ends_before(const Window& first, const Window& second) {
  return first.until < second.from || (first.until == second.from && first.from < first.until);
}

bool share_a_pod(const NodeFault& first, const NodeFault& second) {
  return std::ranges::find_first_of(first.pods, second.pods, {}, &SelectedPod::uid, &SelectedPod::uid) !=
         first.pods.end();
}

// A process that waits for its disk can be neither ended nor frozen, so only a power failure may join a stall.
Status check_beside_stall(const NodeFault& stall, const NodeFault& other, const std::string& node) {
  const Nanos restart = facts_of(other.fault->verb).ends_processes() ? kRestartBeforeStall : Nanos{};
  if (stall.window.until <= other.window.from || other.window.until + restart <= stall.window.from) return {};
  if (other.loses_power && stall.window.from + kStallBeforePower <= other.window.from &&
      stall.window.until <= other.window.until)
    return {};
  return fail(RefusalCode::kFaultsConflict,
              "{}: cannot stall the disk of {} together with the fault at {}; begin a stall at least {} after a "
              "restart, and overlap it only with a zone-down that begins at least {} later and does not end earlier",
              stall.fault->position.to_string(), node, other.fault->position.to_string(),
              format_duration(kRestartBeforeStall), format_duration(kStallBeforePower));
}

class ProcessPlanner {
 public:
  ProcessPlanner(const PlanInput& input, Plan& plan) : input_(input), plan_(plan) {}

  Status run(const std::vector<ResolvedFault>& faults) {
    for (const ResolvedFault& fault : faults) {
      if (!fault.fault->of_processes()) continue;
      ZQ_RETURN_IF_ERROR(check_end(fault));
      const Fault& spec = *fault.fault;
      std::string system = spec.system;
      if (!system.empty()) {
        ZQ_TRY(const SystemSpec* found, find_system_by(input_.cluster, system));
        system = found->name;
      }
      ZQ_TRY(const ProcessStep target, find_part(fault));
      if (!target.part.empty()) system = target.system;
      for (const NodeId node : target.nodes) {
        const auto pods = target.pods.find(node);
        stretches_[{node, spec.verb, system, spec.hook, target.part}].push_back(
            {fault.window, &spec, target.component,
             pods == target.pods.end() ? std::vector<SelectedPod>() : pods->second, spec.kind == FaultKind::kZoneDown});
      }
    }
    for (auto& [key, list] : stretches_) join(list);
    ZQ_RETURN_IF_ERROR(check_conflicts());
    make_steps();
    mark_phases();
    return {};
  }

 private:
  // The strings are the system, the hook and the part.
  using Key = std::tuple<NodeId, ProcessVerb, std::string, std::string, std::string>;

  // Returns a step with the fault's nodes, and with the part of a system to which it is limited, if any.
  [[nodiscard]] Result<ProcessStep> find_part(const ResolvedFault& fault) const {
    const Fault& spec = *fault.fault;
    ProcessStep step;
    step.nodes.assign(fault.process_nodes().begin(), fault.process_nodes().end());
    ZQ_TRY(const SystemPart part, part_of(input_.cluster, spec));
    if (part.system == nullptr) return step;
    step.system = part.system->name;
    step.component = part.component;
    step.part = part.component != nullptr ? spec.component : part.pods.to_string();
    const auto selected = input_.pods.pods.find(part.pods);
    if (selected == input_.pods.pods.end()) return step;
    // The exit of a member that a fault selects by its labels is no crash.
    for (const SystemSpec& system : input_.cluster.systems) {
      if (!part.system->is_in_pods() && has_member_of(system, selected->second)) step.system = system.name;
    }
    for (const NodeId node : step.nodes) {
      for (const SelectedPod& pod : selected->second) {
        if (!pod.runs || pod.ends || pod.node != input_.cluster.nodes[node].name) continue;
        // The quorum limit can count the control plane only by its components.
        if (pod.is_ours || (pod.control_plane && part.component == nullptr)) {
          return fail(RefusalCode::kPodProtected, "{}: cannot {} pod {}: {}", spec.position.to_string(),
                      to_string(spec.verb), pod.name,
                      pod.is_ours ? "it runs zonequake; exclude it with a label selector in 'pods'"
                                  : "it belongs to the control plane; name it with 'component'");
        }
        step.pods[node].push_back(pod);
      }
    }
    if (part.component != nullptr) return step;
    std::erase_if(step.nodes, [&](NodeId node) { return !step.pods.contains(node); });
    if (!step.nodes.empty()) return step;
    return fail(RefusalCode::kWrongSelection, "{}: the fault would have no effect: no {} run on '{}'",
                spec.position.to_string(), step.part, spec.a.text());
  }

  Status check_end(const ResolvedFault& fault) {
    if (fault.window.until < plan_.phases.back().until || fault.window.from == fault.window.until) {
      return {};
    }
    return fail(RefusalCode::kWrongTiming,
                "{}: the last phase leaves {} dead, so the killed processes would never be restarted; end with a phase "
                "that kills no processes",
                fault.fault->position.to_string(), list_nodes(input_.cluster, fault.process_nodes(), 5));
  }

  [[nodiscard]] bool stays(const Window& before, const Window& next) const {
    if (next.from <= before.until) return true;
    return std::ranges::any_of(
        plan_.phases, [&](const PlannedPhase& phase) { return phase.from == before.until && next.from < phase.until; });
  }

  void join(std::vector<NodeFault>& list) const {
    std::ranges::stable_sort(list, {}, &NodeFault::window);
    std::vector<NodeFault> joined;
    for (const NodeFault& stretch : list) {
      const bool lasts = stretch.window.from < stretch.window.until;
      if (!joined.empty() && lasts && stays(joined.back().window, stretch.window)) {
        joined.back().window.until = std::max(joined.back().window.until, stretch.window.until);
        // The processes write nothing after the first kill, so the power may as well fail then.
        joined.back().loses_power |= stretch.loses_power;
      } else {
        joined.push_back(stretch);
      }
    }
    list = std::move(joined);
  }

  // Rejects process faults that overlap on a node. Hooks do not act on processes directly, so they never conflict.
  Status check_conflicts() const {
    struct Busy {
      NodeFault stretch;
      std::string system, part;
    };
    std::map<NodeId, std::vector<Busy>> by_node;
    for (const auto& [key, list] : stretches_) {
      const auto& [node, verb, system, hook, part] = key;
      if (!hook.empty()) continue;
      for (const NodeFault& stretch : list) {
        for (const Busy& other : by_node[node]) {
          if (const bool stalls = facts_of(verb).on_disk; stalls || facts_of(other.stretch.fault->verb).on_disk) {
            ZQ_RETURN_IF_ERROR(check_beside_stall(stalls ? stretch : other.stretch, stalls ? other.stretch : stretch,
                                                  input_.cluster.nodes[node].name));
            continue;
          }
          const bool apart =
              ends_before(stretch.window, other.stretch.window) || ends_before(other.stretch.window, stretch.window);
          const bool same = system.empty() || other.system.empty() || system == other.system;
          const bool other_part =
              !part.empty() && !other.part.empty() && part != other.part && !share_a_pod(stretch, other.stretch);
          if (apart || !same || other_part) continue;
          return fail(RefusalCode::kFaultsConflict,
                      "{} and {} act on processes of {} at the same time; give them different "
                      "times, nodes or systems",
                      other.stretch.fault->position.to_string(), stretch.fault->position.to_string(),
                      input_.cluster.nodes[node].name);
        }
        by_node[node].push_back({stretch, system, part});
      }
    }
    return {};
  }

  void make_steps() {
    std::map<std::tuple<Nanos, Nanos, ProcessVerb, std::string, std::string, std::string, bool>, ProcessStep> steps;
    for (const auto& [key, list] : stretches_) {
      const auto& [node, verb, system, hook, part] = key;
      for (const auto& [window, fault, component, pods, loses_power] : list) {
        ProcessStep& step = steps[{window.from, window.until, verb, system, hook, part, loses_power}];
        step.loses_power = loses_power;
        step.verb = verb;
        step.nodes.push_back(node);  // stays sorted, because the key starts with the node
        step.system = system;
        step.hook = hook;
        step.part = part;
        step.component = component;
        if (!pods.empty()) step.pods[node] = pods;
        step.at = window.from;
        step.undo_at = window.until;
      }
    }
    for (auto& [key, step] : steps) plan_.processes.push_back(std::move(step));
  }

  void mark_phases() {
    for (PlannedPhase& phase : plan_.phases) {
      NodeSet down;
      for (const ProcessStep& step : plan_.processes) {
        if (!facts_of(step.verb).keeps_down() || !step.hook.empty() || !step.system.empty() || step.at >= phase.until ||
            step.undo_at <= phase.from)
          continue;
        down.insert(step.nodes.begin(), step.nodes.end());
        phase.kill_after = std::max(phase.kill_after, step.at - phase.from);
      }
      phase.down.assign(down.begin(), down.end());
    }
  }

  const PlanInput& input_;
  Plan& plan_;
  std::map<Key, std::vector<NodeFault>> stretches_;
};

}  // namespace

Status plan_processes(const PlanInput& input, const std::vector<ResolvedFault>& faults, Plan& plan) {
  return ProcessPlanner(input, plan).run(faults);
}

NodeSet nodes_with_hit_voters(const ProcessStep& step, const SystemSpec& system) {
  NodeSet nodes;
  for (const auto& [node, pods] : step.pods) {
    if (has_member_of(system, pods)) nodes.insert(node);
  }
  // An offline plan has no pods.
  const bool hits_voters = step.part.empty() || (step.component != nullptr && step.component->votes) ||
                           (system.is_in_pods() && step.pods.empty());
  if (hits_voters && (step.system.empty() || step.system == system.name))
    nodes.insert(step.nodes.begin(), step.nodes.end());
  return nodes;
}

NodeSet dead_nodes(const Plan& plan, const SystemSpec& system, Nanos at) {
  NodeSet dead;
  for (const ProcessStep& step : plan.processes) {
    Nanos until = step.undo_at;
    if (facts_of(step.verb).ends_processes()) {
      const auto phase = std::ranges::find_if(plan.phases, [&](const PlannedPhase& candidate) {
        return candidate.from <= step.undo_at && step.undo_at < candidate.until;
      });
      if (phase != plan.phases.end()) until = phase->until;
    }
    if (step.at <= at && at < until) dead.merge(nodes_with_hit_voters(step, system));
  }
  return dead;
}

}  // namespace zq
