#include "controller/run/processes/process_schedule.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/capability.h"
#include "controller/site/layout.h"
#include "experiments/format/refusal.h"
#include "results/records/records.h"

namespace zq {
namespace {

// The command that verifies a hook's effect (`witness`) first runs this long before the hook, when it must still fail.
constexpr Nanos kTrialLead = std::chrono::seconds(3);

class ProcessScheduler {
 public:
  ProcessScheduler(const Cluster& cluster, bool testbed, const FindTargets& targets, const FindDisk& disks)
      : cluster_(cluster), testbed_(testbed), targets_(targets), disks_(disks) {}

  Status add(const ProcessStep& step) {
    if (!step.hook.empty()) {
      for (const NodeId node : step.nodes)
        ZQ_RETURN_IF_ERROR(add_hook({.node = node, .name = {}, .at = step.at, .hook = step.hook}, step.undo_at));
      return {};
    }
    std::vector<std::string> idle;
    for (const NodeId node : step.nodes) {
      if (step.pods.contains(node) && cluster_.nodes[node].has_agent()) {
        add_pods(step, node);
        continue;
      }
      const auto targets = step.component != nullptr ? component_targets(step, node) : targets_(node, step.system);
      if (!targets && targets.error().code == ErrorCode::kNotFound) {
        idle.push_back(cluster_.nodes[node].name);
        continue;
      }
      if (!targets) {
        return std::unexpected<Error>(Error(targets.error()).with_context(step.name()));
      }
      ZQ_RETURN_IF_ERROR(facts_of(step.verb).on_disk ? add_disk(step, node) : add_processes(step, node, *targets));
    }
    // A fault that hits no process would look like one that did no harm.
    if (idle.empty() || idle.size() < step.nodes.size()) return {};
    return fail(RefusalCode::kWrongSelection, "{} would have no effect: the testbed runs no {} on {}", step.name(),
                step.part.empty() ? "process" : step.part, fmt::join(idle, ", "));
  }

  Status add(const ZoneHook& planned) {
    return add_hook({.name = {}, .at = planned.at, .hook = planned.hook, .zone = planned.zone}, planned.undo_at);
  }

  ProcessSchedule finish() {
    // Steps refer to each other by index, so sorting must update those references.
    std::vector<std::size_t> order(schedule_.controller.size()), place(order.size());
    for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
    std::ranges::stable_sort(order, {}, [&](std::size_t i) { return schedule_.controller[i].at; });
    std::vector<ControllerStep> sorted;
    for (std::size_t i = 0; i < order.size(); ++i) {
      place[order[i]] = i;
      sorted.push_back(std::move(schedule_.controller[order[i]]));
    }
    for (ControllerStep& step : sorted) {
      if (step.undoes) step.undoes = place[*step.undoes];
    }
    schedule_.controller = std::move(sorted);
    return std::move(schedule_);
  }

 private:
  [[nodiscard]] std::string disk_of(const Node& node) const { return disks_ ? disks_(node.name) : std::string(); }

  Status add_disk(const ProcessStep& step, NodeId node) {
    const Node& where = cluster_.nodes[node];
    const ProcessTarget target{.unit = {}, .cgroup = {}, .disk = disk_of(where)};
    if (!where.has_agent() || target.disk.empty()) {
      return fail(RefusalCode::kFaultNotEnforceable, "cannot inject {} on {}: {}", step.name(), where.name,
                  where.has_agent() ? "the testbed has made no disk for it; use a recipe with disks, on a machine with "
                                      "loop devices and mkfs.ext4"
                                    : "it has no agent; select other nodes");
    }
    schedule_.agents.push_back({node, step.verb, target, step.at});
    if (const auto undo = facts_of(step.verb).undo) schedule_.agents.push_back({node, *undo, target, step.undo_at});
    return {};
  }

  void add_pods(const ProcessStep& step, NodeId node) {
    for (const SelectedPod& pod : step.pods.at(node)) {
      const ProcessTarget target{.unit = {}, .cgroup = pod.uid, .pod = pod.name};
      schedule_.agents.push_back({node, step.verb, target, step.at});
      if (facts_of(step.verb).undo) schedule_.agents.push_back({node, ProcessVerb::kResume, target, step.undo_at});
    }
  }

  [[nodiscard]] Result<std::vector<ProcessTarget>> component_targets(const ProcessStep& step, NodeId node) const {
    if (!testbed_) return std::vector<ProcessTarget>{{.unit = step.part + ".service", .cgroup = {}}};
    ZQ_TRY(std::vector<ProcessTarget> targets, targets_(node, step.system));
    const auto others =
        std::erase_if(targets, [&](const ProcessTarget& target) { return target.process != step.part; });
    if (others > 0 && targets.empty()) return fail(ErrorCode::kNotFound, "no process {}", step.part);
    return targets;
  }

  // `run` has the hook, its place and its time.
  Status add_hook(ControllerStep run, Nanos undo_at) {
    const HookSpec* const hook = cluster_.find_hook(run.hook);
    if (hook == nullptr) return fail(ErrorCode::kInput, "the cluster has no [[hook]] named '{}'", run.hook);
    PlaceholderValues values =
        run.zone.empty() ? cluster_.nodes[run.node].placeholders() : PlaceholderValues{{"zone", run.zone}};
    values["cluster"] = cluster_.testbed_name();
    run.timeout = hook->timeout;
    for (const auto& [name, value] : hook->env) run.env.emplace(name, expand_template(value, values));
    const std::size_t number = schedule_.controller.size();
    const auto add_command = [&](const std::vector<std::string>& command, std::string_view suffix) -> ControllerStep& {
      ControllerStep& step = schedule_.controller.emplace_back(run);
      step.name = fmt::format("hook {}{}", hook->name, suffix);
      for (const std::string& word : command) step.argv.push_back(expand_template(word, values));
      if (!suffix.empty()) step.undoes = number;
      return step;
    };
    const Nanos length = undo_at - run.at;
    add_command(hook->run, "");
    if (!hook->witness.empty()) {
      ControllerStep& witness = add_command(hook->witness, ProcessRecord::kHookWitness);
      // The clients need some of the fault to show its effect.
      if (hook->is_for_zones) witness.repeat_until = undo_at - length / 4;
    }
    if (!hook->undo.empty()) {
      ControllerStep& undo = add_command(hook->undo, " undo");
      undo.at = undo_at;
      undo.undo = true;
      for (const std::string& word : hook->witness) undo.witness.push_back(expand_template(word, values));
    }
    if (hook->witness.empty()) return {};
    if (!hook->is_for_zones) {  // see check_zone_hooks()
      ControllerStep& precheck = add_command(hook->witness, " precheck");
      precheck.undoes.reset();
      precheck.at -= kTrialLead;
      precheck.trial = {.until = run.at, .succeeds = false};
    }
    if (hook->undo.empty()) return {};
    ControllerStep& recheck = add_command(hook->witness, " recheck");
    recheck.at = undo_at - std::min(kTrialLead, length / 3);
    recheck.trial = {.until = undo_at, .succeeds = true};
    return {};
  }

  Status add_processes(const ProcessStep& step, NodeId node, const std::vector<ProcessTarget>& targets) {
    const Node& where = cluster_.nodes[node];
    const std::optional<ProcessVerb> undo = facts_of(step.verb).undo;
    const bool survives = !facts_of(step.verb).ends_processes();
    const auto found = where.has_agent() ? targets : std::vector<ProcessTarget>{};
    if (found.empty() && (!testbed_ || survives || !step.system.empty())) {
      return fail(RefusalCode::kFaultNotEnforceable, "cannot inject a process fault on {}: {}", where.name,
                  !where.has_agent() ? "it has no agent; use a hook ([[hook]] in the cluster file)"
                  : testbed_         ? "this fault needs cgroup v2, which the agent cannot find"
                                     : what_to_name(node, step.system));
    }
    // The testbed restarts its own processes, so the agent only kills them.
    const ProcessVerb verb = testbed_ && !undo ? ProcessVerb::kKill : step.verb;
    // Killing all processes includes containers and VMs, which are in no unit or cgroup of the cluster file. Their
    // runtime is restarted before the services that may need it.
    if (!testbed_ && facts_of(verb).kills() && step.system.empty()) {
      schedule_.agents.push_back({.node = node, .verb = verb, .target = {}, .at = step.at});
      schedule_.agents.push_back({.node = node, .verb = ProcessVerb::kStart, .target = {}, .at = step.undo_at});
    }
    for (ProcessTarget target : found) {
      if (step.loses_power) target.disk = disk_of(where);
      schedule_.agents.push_back(
          {.node = node, .verb = target.disk.empty() ? verb : ProcessVerb::kPowerOff, .target = target, .at = step.at});
      if (undo && (survives || (!testbed_ && !target.unit.empty()))) {
        schedule_.agents.push_back({.node = node, .verb = *undo, .target = target, .at = step.undo_at});
      }
    }
    if (!testbed_ || survives) return {};
    ControllerStep start{
        .verb = ProcessVerb::kStart, .node = node, .name = "start", .at = step.undo_at, .undo = true, .since = step.at};
    for (const ProcessTarget& target : found) {
      if (!target.process.empty()) start.processes.push_back(target.process);
    }
    if (found.empty()) {  // without an agent, the testbed kills the processes
      start.undoes = schedule_.controller.size();
      schedule_.controller.push_back({.verb = ProcessVerb::kKill, .node = node, .name = "kill", .at = step.at});
    }
    schedule_.controller.push_back(std::move(start));
    return {};
  }

  // Returns advice on which systemd `unit` to add to the cluster file. Without a unit, a fault could kill only the
  // node's containers, and its services would stay up.
  [[nodiscard]] std::string what_to_name(NodeId node, const std::string& wanted) const {
    const auto only = wanted.empty() ? Result<const SystemSpec*>(nullptr) : find_system_by(cluster_, wanted);
    std::vector<std::string> places;
    for (const SystemSpec& spec : cluster_.systems) {
      const auto nodes = spec.nodes.resolve(cluster_, {}, nullptr);
      const bool is_wanted = only && (*only == nullptr || *only == &spec);
      if (!is_wanted || !nodes || !nodes->contains(node)) continue;
      places.push_back(fmt::format("'{}' at {}", spec.name, spec.position.to_string()));
    }
    if (places.empty()) return "the cluster file has no [[system]] on that node that the fault applies to";
    return fmt::format(
        "the cluster file names no systemd unit for the node's processes; add unit = \"NAME.service\" to system {}",
        fmt::join(places, " and "));
  }

  const Cluster& cluster_;
  const bool testbed_;
  const FindTargets& targets_;
  const FindDisk& disks_;
  ProcessSchedule schedule_;
};

}  // namespace

FindTargets targets_of_systems(const Cluster& cluster) {
  return [&cluster](NodeId node, const std::string& system) -> Result<std::vector<ProcessTarget>> {
    std::vector<ProcessTarget> targets;
    const auto only = system.empty() ? Result<const SystemSpec*>(nullptr) : find_system_by(cluster, system);
    if (!only) return targets;
    for (const SystemSpec& spec : cluster.systems) {
      if (*only != nullptr && *only != &spec) continue;
      const std::string unit = spec.unit_on(cluster.nodes[node]);
      if (unit.empty() && spec.cgroup.empty()) continue;
      const auto nodes = spec.nodes.resolve(cluster, {}, nullptr);
      if (nodes && nodes->contains(node)) targets.push_back({unit, spec.cgroup});
    }
    return targets;
  };
}

FindTargets targets_of_testbed(const Cluster& cluster, std::vector<Site::ProcessInfo> processes,
                               const std::vector<std::set<std::string>>& capabilities) {
  std::erase_if(processes, [](const auto& process) { return process.system.empty(); });
  return [&cluster, &capabilities, processes = std::move(processes)](
             NodeId node, const std::string& system) -> Result<std::vector<ProcessTarget>> {
    const std::string& name = cluster.nodes[node].name;
    if (std::ranges::find(processes, name, &Site::ProcessInfo::node) == processes.end()) {
      return fail(ErrorCode::kNotFound, "the testbed runs no process on {}", name);
    }
    if (!capabilities[node].contains(capability::kFreezer)) return std::vector<ProcessTarget>{};
    // A system is not told apart from the sidecars of its container.
    std::vector<ProcessTarget> containers;
    for (const Site::ProcessInfo& process : processes) {
      if (process.node == name && !process.cgroup.empty())
        containers.push_back({.unit = {}, .cgroup = process.cgroup, .process = process.name});
    }
    if (!containers.empty()) return containers;
    const std::string cgroup = testbed::Layout{cluster.testbed_name()}.node_cgroup(name);
    if (system.empty()) return std::vector<ProcessTarget>{{.unit = {}, .cgroup = cgroup}};
    ZQ_TRY(const SystemSpec* spec, find_system_by(cluster, system));
    for (const std::string& name_or_kind : {spec->name, spec->kind}) {
      std::vector<ProcessTarget> targets;
      for (const Site::ProcessInfo& process : processes) {
        if (process.node != name || process.system != name_or_kind) continue;
        targets.push_back({.unit = {}, .cgroup = cgroup + "/" + process.name, .process = process.name});
      }
      if (!targets.empty()) return targets;
    }
    return fail(RefusalCode::kFaultNotEnforceable,
                "cannot find the processes on {} that belong to system '{}'; set system = \"{}\" in "
                "their [[process]] in the testbed's recipe",
                name, spec->name, spec->kind);
  };
}

Result<ProcessSchedule> schedule_processes(const Cluster& cluster, const Plan& plan, bool testbed,
                                           const FindTargets& targets, const FindDisk& disks) {
  ProcessScheduler scheduler(cluster, testbed, targets, disks);
  for (const ProcessStep& step : plan.processes) ZQ_RETURN_IF_ERROR(scheduler.add(step));
  for (const ZoneHook& hook : plan.zone_hooks) ZQ_RETURN_IF_ERROR(scheduler.add(hook));
  return scheduler.finish();
}

}  // namespace zq
