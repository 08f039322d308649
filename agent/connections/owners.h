// Finds the owners of sockets: their pods, tasks, containers, units or programs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace zq {

struct ConnectionOwner {
  std::string name = {};     // empty = unknown
  std::string program = {};  // the name of the process, if known
  bool is_agent = false;     // or a zonequake-load that the agent has started
};

// Returns what a cgroup v2 path stands for: "pod 1f0c2a9e", "container 4be1a07c55d2", "orders.service" or the name of a
// testbed's process. Returns "" for others, such as a login session.
[[nodiscard]] std::string owner_of_cgroup(std::string_view path);

// Returns "task /shop/web" if /proc/PID/environ is that of a Marathon task, and otherwise "".
[[nodiscard]] std::string owner_of_environment(std::string_view environment);

// What the owners of all namespaces depend on.
struct OwnerContext {
  int agent = 0;  // its PID
  std::string agent_cgroup;
  std::string cgroup_mount;  // empty = none
  bool sees_all = false;     // it is in the machine's PID namespace

  [[nodiscard]] static OwnerContext read();
};

// The processes of one network namespace at one moment. In a pod without hostPID, the agent sees only its own.
class NamespaceOwners {
 public:
  NamespaceOwners(const std::vector<int>& processes, const OwnerContext& context);

  // Searches the processes' file descriptors for these sockets, which needs CAP_SYS_PTRACE. The key is the inode.
  [[nodiscard]] std::unordered_map<std::uint32_t, ConnectionOwner> find(std::unordered_set<std::uint32_t> inodes) const;
  // Returns the owner that all processes in the cgroup with this ID have in common, or else an unknown one.
  [[nodiscard]] ConnectionOwner of_cgroup(std::uint64_t id) const;
  // Does the same for the sender of an earlier packet, whose cgroup may be gone, as that of a systemd timer's job is.
  [[nodiscard]] ConnectionOwner of_sender(std::uint64_t id) const;
  // Does the same for all processes. Returns nullopt if there are none.
  [[nodiscard]] const std::optional<ConnectionOwner>& of_all() const { return of_all_; }

 private:
  std::vector<std::pair<int, ConnectionOwner>> processes_;
  std::map<std::uint64_t, std::optional<ConnectionOwner>> cgroups_;
  std::optional<ConnectionOwner> of_all_;
  bool knows_all_cgroups_;
};

}  // namespace zq
