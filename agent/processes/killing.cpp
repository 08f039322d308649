#include "agent/processes/killing.h"

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "agent/processes/node_containers.h"

namespace zq {
namespace {

bool all_gone(const ProcessCgroup& cgroup, const std::vector<int>& before) {
  if (!cgroup.exists() || !cgroup.populated()) return true;
  const auto now = cgroup.processes();
  return std::ranges::none_of(before, [&](int pid) { return contains(now, pid); });
}

std::string command_of(int process) {
  constexpr std::size_t kShown = 120;
  std::string command = read_file(fmt::format("/proc/{}/cmdline", process)).value_or("");
  while (!command.empty() && command.back() == '\0') command.pop_back();
  std::replace(command.begin(), command.end(), '\0', ' ');
  return command.substr(0, kShown);
}

std::multiset<std::string> running_commands() {
  std::multiset<std::string> commands;
  for (const int process : list_processes()) commands.insert(command_of(process));
  return commands;
}

// Adds the containers that started after the kill was prepared.
void add_newcomers(KillTarget& target, const std::vector<std::string>& known) {
  const auto node_containers = find_node_containers();
  if (!node_containers) {
    target.status = std::unexpected(node_containers.error());
    return;
  }
  for (const std::string& name : *node_containers) {
    if (contains(known, name)) continue;
    if (name.ends_with(".service")) {
      // The service is not in the journal of faults to revert, so the agent would not restart it after a kill.
      target.status = fail(ErrorCode::kUnavailable,
                           "service {} was not killed in the node's simulated power loss, because the agent would not "
                           "restart it: it started its first container after the fault was "
                           "prepared",
                           name);
    } else if (const auto cgroup = ProcessCgroup::find(name)) {
      target.cgroups.push_back(*cgroup);
    }
  }
}

// Failing to close the connections silently is an error: peers would see a crash (FIN or RST), not a power loss.
void silence(const std::vector<int>& processes, std::vector<KillTarget>& targets) {
  const auto first = std::find_if(targets.begin(), targets.end(),
                                  [](const KillTarget& target) { return target.powerless != nullptr; });
  if (first == targets.end()) return;
  const Status silenced = silence_connections(processes, *first->powerless);
  if (silenced) return;
  for (KillTarget& target : targets) {
    if (!target.powerless || !target.status) continue;
    target.status = std::unexpected(Error(silenced.error())
                                        .with_context("the processes were killed, but their connections could not be "
                                                      "closed silently, so the power loss could not be simulated"));
  }
}

}  // namespace

std::size_t KillTarget::count() const {
  std::size_t sum = 0;
  for (const auto& group : processes) sum += group.size();
  return sum;
}

bool KillTarget::gone() const {
  for (std::size_t i = 0; i < processes.size(); ++i) {
    if (!all_gone(cgroups[i], processes[i])) return false;
  }
  return true;
}

void kill_together(std::vector<KillTarget>& targets, const std::function<void()>& still) {
  std::vector<ProcessCgroup> known;
  std::vector<std::string> names;
  for (const KillTarget& target : targets) {
    for (const ProcessCgroup& cgroup : target.cgroups) {
      known.push_back(cgroup);
      names.push_back(cgroup.name());
    }
  }
  const ScopedFreeze frozen(known);
  still();
  std::vector<int> silent;
  for (KillTarget& target : targets) {
    if (target.whole_node) add_newcomers(target, names);
    for (const ProcessCgroup& cgroup : target.cgroups) {
      const auto& processes = target.processes.emplace_back(cgroup.processes());
      target.commands.push_back(processes.empty() ? "" : command_of(processes[0]));
      if (target.powerless) silent.insert(silent.end(), processes.begin(), processes.end());
    }
  }
  silence(silent, targets);
  for (KillTarget& target : targets) {
    // Kill in reverse order: new containers are last in the list and not frozen, and must not see others die.
    for (std::size_t i = target.cgroups.size(); i-- > 0;) {
      if (target.processes[i].empty()) continue;
      auto killed = target.cgroups[i].kill();
      if (!killed && target.cgroups[i].exists()) target.status = std::move(killed);
    }
  }
}

std::vector<std::string> find_missing(const std::map<std::string, std::string>& killed) {
  std::vector<std::string> lines;
  if (killed.empty()) return lines;
  std::multiset<std::string> running = running_commands();
  for (const auto& [cgroup, command] : killed) {
    if (const auto same = running.find(command); same != running.end()) {
      running.erase(same);
    } else {
      lines.push_back(fmt::format("{}, in cgroup {}", command, cgroup));
    }
  }
  return lines;
}

}  // namespace zq
