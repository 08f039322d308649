// Starts processes on a testbed node: in its network namespace, in a testbed cgroup from the start, and detached from
// the controller's terminal and signals.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/subprocess.h"

namespace zq::testbed {

// Identifies a process uniquely. A PID can be reused, but not with the same start time.
struct Identity {
  pid_t pid = 0;
  std::uint64_t start_ticks = 0;  // since boot, from /proc/PID/stat
};
// Returns the identity of a process, which may be a zombie.
[[nodiscard]] Identity identity_of(pid_t pid);
// Returns whether the process is running. A zombie does not count.
[[nodiscard]] bool is_alive(const Identity& identity);
// Write and read a PID file (NODE_DIR/NAME.pid) in the format "PID TICKS", where TICKS is the process's start time.
Status write_identity(const std::string& path, const Identity& identity);
Result<Identity> read_identity(const std::string& path);

struct SpawnRequest {
  std::vector<std::string> argv;  // argv[0] is an absolute path
  std::vector<std::string> env;   // "NAME=value", the whole environment
  std::string netns;              // name under /run/netns; empty: the caller's
  std::string cgroup;             // below the cgroup v2 root, created if needed; empty: the caller's
  std::string directory;          // working directory; empty: the caller's
  // Files to which stdout and stderr are appended. If empty, the process shares the caller's stdin, stdout, stderr and
  // session, for interactive commands.
  std::string output;
  std::string errors;
  std::string etc = {};  // see SubprocessOptions::etc
};

// Returns the absolute path of a program. `names` is "NAME", "/USUAL/PATH/NAME", or several of these separated by '|'.
// A file with any of these names in `bin_dir` (empty = none) is preferred. Otherwise the last alternative decides: an
// absolute path is returned even if it does not exist, and a bare name is searched in PATH.
[[nodiscard]] std::optional<std::string> find_program(const std::string& names, const std::string& bin_dir);
// Like find_program(), but searches only `bin_dir`. For an absolute name the file need not be executable (a jar).
[[nodiscard]] std::optional<std::string> find_in_bin_dir(const std::string& names, const std::string& bin_dir);
// Describes where a missing program was searched, for example "neither in /opt/mesos/bin nor on PATH".
[[nodiscard]] std::string where_it_is_not(const std::string& bin_dir);

// Starts a process. Returns kNotFound if the program does not exist. Thread-safe.
Result<Subprocess> spawn(const SpawnRequest& request);
// Lets the process run on by itself, and returns its identity.
[[nodiscard]] Identity detach(Subprocess child);

// Runs a program to completion and returns its exit code. Kills it on timeout (kUnavailable) or on a stop request
// (kCancelled).
Result<int> run_program(const SpawnRequest& request, Nanos timeout, const std::stop_token& stop = {});

// Waits until a killed process is gone, and reaps it if it is a child of this process. Returns kTimeout if it still
// exists after `time_limit`.
Status await_death(const Identity& identity, Nanos time_limit);

}  // namespace zq::testbed
