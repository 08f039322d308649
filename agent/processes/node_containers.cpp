#include "agent/processes/node_containers.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"

namespace zq {
namespace {

constexpr int kInit = 1;
constexpr const char* kTestbeds = "/zonequake";  // controller/site/layout.h

bool has_container_id(std::string_view text) { return !container_id_in(text).empty(); }
bool is_service(std::string_view name) { return name.ends_with(".service"); }
bool is_unit(std::string_view name) {
  constexpr std::array<std::string_view, 6> kKinds{".service", ".scope", ".slice", ".mount", ".swap", ".socket"};
  return std::any_of(kKinds.begin(), kKinds.end(), [&](std::string_view kind) { return name.ends_with(kind); });
}

// Returns the outermost cgroup in `path` whose name satisfies `fits`, or an empty string.
template <class Fits>
std::string find_group(const std::string& path, Fits fits) {
  for (std::size_t begin = 1; begin < path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    if (fits(std::string_view(path).substr(begin, end - begin))) return path.substr(0, end);
    begin = end + 1;
  }
  return {};
}

std::string service_of(const std::string& cgroup) { return find_group(cgroup, is_service); }

class ContainerSearch {
 public:
  explicit ContainerSearch(const std::vector<NodeProcess>& processes) {
    for (const NodeProcess& process : processes) by_pid_[process.pid] = &process;
    const NodeProcess* const init = find(kInit);
    systemd_ = init != nullptr && is_in_cgroup(init->cgroup, "/init.scope");
  }

  [[nodiscard]] std::set<std::string> groups() const {
    std::set<std::string> groups;
    for (const auto& [pid, process] : by_pid_) {
      const std::string group = container_group(*process);
      if (group.empty() || comes_from_login(*process)) continue;
      groups.insert(group);
      // Also kill the service of the container's parent process, which would report the container's exit or restart it.
      const NodeProcess* const watcher = find(process->parent);
      if (watcher == nullptr || !container_group(*watcher).empty()) continue;
      if (const std::string service = service_of(watcher->cgroup); !service.empty()) {
        groups.insert(service);
      }
    }
    return groups;
  }

 private:
  [[nodiscard]] const NodeProcess* find(int pid) const {
    const auto found = by_pid_.find(pid);
    return found == by_pid_.end() ? nullptr : found->second;
  }

  // Returns the cgroup of the container, executor or VM that the process belongs to, or an empty string.
  [[nodiscard]] std::string container_group(const NodeProcess& process) const {
    if (is_in_cgroup(process.cgroup, "/user.slice")) return {};
    if (is_in_cgroup(process.cgroup, kTestbeds)) return {};
    if (is_in_cgroup(process.cgroup, fmt::format("/{}", kGuardianCgroup))) return {};
    if (auto container = find_group(process.cgroup, has_container_id); !container.empty()) {
      return container;
    }
    if (process.contained) return service_of(process.cgroup);
    if (is_in_cgroup(process.cgroup, "/machine.slice")) {
      return find_group(process.cgroup,
                        [](std::string_view name) { return is_unit(name) && !name.ends_with(".slice"); });
    }
    const std::string top = find_group(process.cgroup, [](std::string_view) { return true; });
    return systemd_ && !is_unit(top) ? top : std::string();
  }

  [[nodiscard]] bool comes_from_login(const NodeProcess& process) const {
    // The process list is not an atomic snapshot, so reused PIDs may form a cycle.
    std::size_t steps = 0;
    for (const NodeProcess* at = &process; at != nullptr && steps < by_pid_.size(); at = find(at->parent)) {
      ++steps;
      if (is_in_cgroup(at->cgroup, "/user.slice")) return true;
      // Without PAM, SSH sessions stay in the cgroup of sshd.
      if (at->name == "sshd" && container_group(*at).empty()) return true;
    }
    return false;
  }

  std::map<int, const NodeProcess*> by_pid_;
  bool systemd_ = false;
};

std::optional<NodeProcess> read_node_process(int pid) {
  const auto stat = read_process_stat(pid);
  const auto cgroups = read_file(fmt::format("/proc/{}/cgroup", pid));
  if (!stat || stat->has_exited || !cgroups) return std::nullopt;
  NodeProcess process{
      .pid = pid, .name = stat->name, .cgroup = cgroup_of(pid), .contained = has_container_id(*cgroups)};
  process.parent = stat->parent;
  return process;
}

std::vector<NodeProcess> list_node_processes() {
  std::vector<NodeProcess> processes;
  for (const int pid : list_processes()) {
    if (auto process = read_node_process(pid)) processes.push_back(std::move(*process));
  }
  return processes;
}

bool is_whole_machine() {
  struct stat own{};
  struct stat machine{};
  return ::stat("/proc/self/ns/net", &own) == 0 && ::stat("/proc/1/ns/net", &machine) == 0 &&
         own.st_ino == machine.st_ino;
}

}  // namespace

Result<std::vector<std::string>> find_node_containers(const std::vector<NodeProcess>& processes, int agent) {
  std::vector<std::string> node_containers;
  for (const NodeProcess& process : processes) {
    if (!process.contained || process.cgroup != "/") continue;
    return fail(ErrorCode::kRefused,
                "cannot kill process {} ({}) together with the node: its container uses only cgroup v1, "
                "and cgroup v2 is required",
                process.pid, process.name);
  }
  const auto self = std::ranges::find(processes, agent, &NodeProcess::pid);
  for (const std::string& group : ContainerSearch(processes).groups()) {
    if (self != processes.end() && is_in_cgroup(self->cgroup, group)) {
      return fail(ErrorCode::kRefused,
                  "cannot kill the node's containers: the agent is in cgroup {}, which would be "
                  "killed too; run it as a service of its own",
                  group);
    }
    node_containers.push_back(group.substr(1));
  }
  return node_containers;
}

Result<std::vector<std::string>> find_node_containers() {
  if (!is_whole_machine()) return std::vector<std::string>();
  return find_node_containers(list_node_processes(), ::getpid());
}

}  // namespace zq
