// Kills and pauses the processes of a cgroup in the cgroup v2 hierarchy: /sys/fs/cgroup, or /sys/fs/cgroup/unified on
// hybrid systems.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq {

class ProcessCgroup {
 public:
  // Finds a cgroup by its path below the root, with or without a leading slash. Returns kInput for an invalid path
  // (such as ".."); kRefused for the root, a missing cgroup, or one that contains this process or PID 1; and kKernel if
  // no cgroup v2 hierarchy is mounted.
  static Result<ProcessCgroup> find(const std::string& name);
  // Validates like find(), but does not check that the cgroup exists. Returns the normalised path.
  static Result<std::string> check_name(const std::string& name);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] bool exists() const;
  // Returns the PIDs in the cgroup and its descendants, except those of other PID namespaces.
  [[nodiscard]] std::vector<int> processes() const;
  // Returns whether the cgroup or a descendant has a live process.
  [[nodiscard]] bool populated() const;
  // Returns the CPU time of the cgroup and its descendants, in microsecond resolution, or nullopt if it is unreadable.
  [[nodiscard]] std::optional<Nanos> cpu_time() const;

  // Sends SIGKILL to all processes, including those forked meanwhile. Does not wait for them to exit.
  [[nodiscard]] Status kill() const;
  // Sends SIGTERM to each process.
  void terminate() const;
  // Requests that the cgroup be frozen or thawed. frozen() returns true once all processes are frozen.
  [[nodiscard]] Status freeze(bool on) const;
  [[nodiscard]] bool frozen() const;
  // Returns whether freezing was requested for this cgroup itself, by any program.
  [[nodiscard]] bool freeze_requested() const;

 private:
  ProcessCgroup(std::string name, std::string directory) : name_(std::move(name)), directory_(std::move(directory)) {}
  [[nodiscard]] bool event(const std::string& key) const;

  std::string name_;       // without a leading slash
  std::string directory_;  // absolute
};

// Freezes cgroups for its lifetime, so that an action hits all their processes at once and none can react to another.
// The destructor thaws only the cgroups that this object froze.
class ScopedFreeze {
 public:
  // Returns when all processes are frozen. Waits at most 0.2 s per cgroup for processes that are busy in the kernel,
  // which run no user code anyway.
  explicit ScopedFreeze(std::vector<ProcessCgroup> cgroups);
  ~ScopedFreeze();
  ScopedFreeze(const ScopedFreeze&) = delete;
  ScopedFreeze& operator=(const ScopedFreeze&) = delete;

 private:
  std::vector<ProcessCgroup> frozen_;  // the cgroups that this object froze
};

// The cgroup of the guardians, which undo process faults if an agent dies (agent/processes/guardian.h). It is directly
// below the cgroup v2 root, outside the agent's own cgroup.
inline constexpr std::string_view kGuardianCgroup = "zonequake-guardian";
// Moves this process into the guardian cgroup and out of its service's or container's cgroup v1, so that killing,
// freezing or OOM-killing its original cgroup no longer affects it.
Status join_guardian_cgroup();
// Moves this process from the guardian cgroup to the root, and removes the guardian cgroup if it is empty.
void leave_guardian_cgroup();

// Returns the cgroup v2 path of a process: "/" for the root, "" if the process does not exist.
[[nodiscard]] std::string cgroup_of(int pid);
// Returns whether `path` is the cgroup `top` or one below it. Either both begin with a slash, or neither does.
[[nodiscard]] bool is_in_cgroup(const std::string& path, const std::string& top);

// Returns the first 64 consecutive hexadecimal digits, or "": a container ID of Docker, containerd, CRI-O or Podman.
[[nodiscard]] std::string_view container_id_in(std::string_view cgroup);
// Returns the mount point of the cgroup v2 hierarchy.
Result<std::string> cgroup2_mount();
// Checks that the cgroup freezer is available and permitted, by creating and removing a cgroup.
Status try_freezer();

}  // namespace zq
