#include "agent/connections/owners.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "agent/api/protocol.h"
#include "agent/api/task_owner.h"
#include "agent/base/capability.h"
#include "agent/base/text.h"
#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"

namespace zq {
namespace {

// Returns whether the process is `ancestor`, or has been started by it.
bool descends_from(int process, int ancestor) {
  constexpr int kGenerations = 8;
  for (int i = 0; i < kGenerations && process != ancestor && process > 1; ++i) {
    process = read_process_stat(process).value_or(ProcessStat{}).parent;
  }
  return process == ancestor;
}

std::string task_or_owner_of_cgroup(int process, const std::string& cgroup) {
  std::string owner = owner_of_cgroup(cgroup);
  // Reading an environment waits for the process's memory, which a stalled disk can lock. So only likely tasks are
  // read.
  if (cgroup.find("mesos") == std::string::npos && !owner.starts_with(kContainerOwner)) return owner;
  const std::string task = owner_of_environment(read_file(fmt::format("/proc/{}/environ", process)).value_or(""));
  return task.empty() ? owner : task;
}

ConnectionOwner owner_of_process(int process, const std::string& name, const std::string& cgroup,
                                 const OwnerContext& context) {
  ConnectionOwner owner{.program = to_plain_text(name), .is_agent = process == context.agent};
  // The agent's cgroup has other programs only if all were started by hand, and then it says nothing about them.
  if (cgroup != context.agent_cgroup) {
    owner.name = to_plain_text(task_or_owner_of_cgroup(process, cgroup));
  } else if (descends_from(process, context.agent)) {
    owner.name = kOwnPrograms;
    owner.is_agent |= name == capability::kLoadProgram;
  }
  if (owner.name.empty()) owner.name = owner.program;
  return owner;
}

// Keeps only what `common` shares with another owner.
void narrow_owner(std::optional<ConnectionOwner>& common, const ConnectionOwner& other) {
  if (!common) common = other;
  if (common->name != other.name) common->name.clear();
  if (common->name.empty() || common->program != other.program) common->program.clear();
  common->is_agent = common->is_agent && other.is_agent;
}

}  // namespace

std::string owner_of_cgroup(std::string_view path) {
  // The kubelet's cgroup drivers write "kubepods/burstable/podUID" and "kubepods-burstable-podUID.slice".
  constexpr std::size_t kUidDigits = 8;  // its first group
  for (const std::string_view mark : {"/pod", "-pod"}) {
    const std::size_t at = path.find(mark, path.find("kubepods"));
    if (at != path.npos) return fmt::format("{} {}", kPodOwner, path.substr(at + mark.size(), kUidDigits));
  }
  constexpr std::size_t kIdDigits = 12;  // as in `docker ps`
  if (const std::string_view id = container_id_in(path); !id.empty()) {
    return fmt::format("{} {}", kContainerOwner, id.substr(0, kIdDigits));
  }
  const std::vector<std::string_view> parts = split(path, '/');
  // "/zonequake/CLUSTER/nodes/NODE/PROCESS"; see controller/site/layout.h.
  if (const auto root = std::ranges::find(parts, "zonequake"); parts.end() - root > 4 && root[2] == "nodes") {
    return std::string(root[4]);
  }
  const auto unit = std::ranges::find_if(
      parts, [](std::string_view part) { return part.ends_with(".service") && !part.starts_with("user@"); });
  return unit == parts.end() ? "" : std::string(*unit);
}

std::string owner_of_environment(std::string_view environment) {
  constexpr std::string_view kVariable = "MARATHON_APP_ID=";
  for (const std::string_view entry : split(environment, '\0')) {
    if (entry.starts_with(kVariable)) return owner_of_task(entry.substr(kVariable.size()));
  }
  return "";
}

OwnerContext OwnerContext::read() {
  constexpr ino_t kInitialPidNamespace = 0xEFFFFFFC;  // PROC_PID_INIT_INO in the kernel's linux/proc_ns.h
  struct stat own{};
  return {.agent = ::getpid(),
          .agent_cgroup = cgroup_of(::getpid()),
          .cgroup_mount = cgroup2_mount().value_or(""),
          .sees_all = ::stat("/proc/self/ns/pid", &own) == 0 && own.st_ino == kInitialPidNamespace};
}

NamespaceOwners::NamespaceOwners(const std::vector<int>& processes, const OwnerContext& context)
    : knows_all_cgroups_(context.sees_all && !context.cgroup_mount.empty()) {
  for (const int process : processes) {
    const auto status = read_process_stat(process);
    if (!status) continue;
    const std::string cgroup = cgroup_of(process);
    const ConnectionOwner owner = owner_of_process(process, status->name, cgroup, context);
    processes_.emplace_back(process, owner);
    narrow_owner(of_all_, owner);
    // The ID of a cgroup is the inode of its directory. The root, with ID 1, has sockets of all kinds.
    struct stat directory{};
    if (context.cgroup_mount.empty() || ::stat((context.cgroup_mount + cgroup).c_str(), &directory) != 0) {
      // Unless the process has just ended, its cgroup is outside the agent's cgroup namespace.
      knows_all_cgroups_ = knows_all_cgroups_ && !read_process_stat(process);
    } else if (directory.st_ino > 1) {
      narrow_owner(cgroups_[directory.st_ino], owner);
    }
  }
  // PID 1 comes last, because systemd also keeps the sockets that it has passed to services.
  std::ranges::sort(processes_, {}, [](const auto& entry) { return std::pair(entry.first == 1, entry.first); });
}

std::unordered_map<std::uint32_t, ConnectionOwner> NamespaceOwners::find(
    std::unordered_set<std::uint32_t> inodes) const {
  std::unordered_map<std::uint32_t, ConnectionOwner> found;
  for (const auto& [process, owner] : processes_) {
    if (inodes.empty()) break;
    const auto sockets = list_open_sockets(process);
    if (!sockets) continue;
    for (const OpenSocket& socket : *sockets) {
      if (inodes.erase(socket.inode) > 0) found.emplace(socket.inode, owner);
    }
  }
  return found;
}

ConnectionOwner NamespaceOwners::of_cgroup(std::uint64_t id) const {
  const auto found = cgroups_.find(id);
  return found == cgroups_.end() ? ConnectionOwner{} : *found->second;
}

ConnectionOwner NamespaceOwners::of_sender(std::uint64_t id) const {
  return knows_all_cgroups_ && id > 1 && !cgroups_.contains(id) ? ConnectionOwner{.name = "an ended job"}
                                                                : of_cgroup(id);
}

}  // namespace zq
