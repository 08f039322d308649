// The fault `kill`: SIGKILL to a unit, a cgroup, a pod or all containers of the node. start.cpp undoes it.
#include <algorithm>

#include "agent/processes/faults/node_fault.h"
#include "agent/processes/killing.h"
#include "agent/processes/node_containers.h"

namespace zq {
namespace {

constexpr Nanos kServiceEach = std::chrono::milliseconds(5);
constexpr Nanos kKillTimeout = std::chrono::seconds(5);

std::vector<ProcessCgroup> cgroups_killed_by(const PreparedAction& prepared) {
  std::vector<ProcessCgroup> targets = prepared.node_containers;
  if (prepared.cgroup) targets.push_back(*prepared.cgroup);
  return targets;
}

Status prepare_node_containers(FaultedNode& node, PreparedAction& prepared) {
  ZQ_TRY(auto found, find_node_containers());
  ZQ_TRY(const auto node_containers, node.units.with_users(std::move(found)));
  for (const std::string& name : node_containers) {
    ZQ_RETURN_IF_ERROR(ProcessCgroup::check_name(name));
    const auto cgroup = ProcessCgroup::find(name);
    if (!cgroup) continue;  // the cgroup was removed in the meantime
    prepared.node_containers.push_back(*cgroup);
    prepared.undo_records.push_back({ProcessUndoRecord::What::kPaused, name, prepared.action.at});
    if (!name.ends_with(".service")) continue;
    const std::string service = name.substr(name.rfind('/') + 1);
    prepared.services.push_back(service);
    ZQ_RETURN_IF_ERROR(record_restart(node, service, prepared));
  }
  return {};
}

Status prepare_kill(FaultedNode& node, PreparedAction& prepared) {
  if (is_on_node(prepared.action)) return prepare_node_containers(node, prepared);
  return prepare_target(node, prepared, /*needs_cgroup=*/true);
}

std::vector<BegunAction> begin_kill(FaultedNode& node, const ActionBatch& together) {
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
    node.units.disarm(services);
  });
  std::vector<BegunAction> all;
  for (std::size_t i = 0; i < together.size(); ++i) {
    const ProcessAction& action = together[i]->action;
    for (std::size_t j = 0; j < targets[i].cgroups.size(); ++j) {
      const std::string& name = targets[i].cgroups[j].name();
      const bool is_unit = !action.unit.empty() || name.ends_with(".service");
      if (!is_unit && action.pod.empty() && !targets[i].processes[j].empty())
        node.killed[name] = targets[i].commands[j];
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
    begun.progress = [&node, dying = targets[i], services, at]() -> Result<bool> {
      if (!dying.gone()) return false;
      bool down = true;
      for (const std::string& service : services) {
        ZQ_TRY(const bool stays, node.units.is_down(service, at));
        down = down && stays;
      }
      return down;
    };
  }
  return all;
}

void finish_kill(FaultedNode& node, const PreparedAction& prepared) {
  // The kill's cgroups no longer need thawing. Remove only one undo record: a simultaneous pause has the same one.
  for (const ProcessCgroup& cgroup : cgroups_killed_by(prepared)) {
    const FaultedNode::UndoRecord still{{ProcessUndoRecord::What::kPaused, cgroup.name(), prepared.action.at}, true};
    const auto owed = std::find(node.undo_records.begin(), node.undo_records.end(), still);
    if (owed != node.undo_records.end()) node.undo_records.erase(owed);
  }
}

}  // namespace

const NodeAction kKillAction{.prepare = prepare_kill, .begin = begin_kill, .finished = finish_kill};

}  // namespace zq
