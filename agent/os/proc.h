// Reads processes, mounts and namespaces from /proc. A process can exit at any moment, so every result is a snapshot.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// Returns all PIDs, unsorted.
[[nodiscard]] std::vector<int> list_processes();

struct ProcessStat {
  std::string name = {};
  bool has_exited = false;  // a zombie
  int parent = 0;
  std::uint64_t start_ticks = 0;  // clock ticks since boot; detects a reused PID
  bool is_mere_fork = false;      // it has executed no file since its fork
};
// Reads /proc/PID/stat. Returns nullopt if the process does not exist.
[[nodiscard]] std::optional<ProcessStat> read_process_stat(std::int64_t pid);
// Returns whether the process with this PID and start time is running. A zombie does not count.
[[nodiscard]] bool is_process_alive(std::int64_t pid, std::uint64_t start_ticks);

struct OpenSocket {
  int descriptor = 0;
  std::uint32_t inode = 0;
};
// Returns the sockets of a process, or none if it has exited. Those of other users need CAP_SYS_PTRACE.
Result<std::vector<OpenSocket>> list_open_sockets(int pid);

struct Mount {
  std::string root;     // the mounted part of the file system, such as "/" or "net:[4026532008]"
  std::string point;    // where it is mounted
  std::string type;     // such as "cgroup2"
  std::string options;  // the file system's mount options, separated by commas
};
// Returns the mounts that a process ("1", "self") sees, the oldest first, or none if they cannot be read.
[[nodiscard]] std::vector<Mount> read_mounts(std::string_view process = "self");

// Returns the inode of the calling thread's network namespace.
Result<std::uint64_t> current_netns_inode();
// Returns the random ID that the kernel chose at boot.
Result<std::string> current_boot_id();

}  // namespace zq
