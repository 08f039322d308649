// The state file of a testbed. It is written before anything is created, so that another process can use the testbed,
// and can remove it even if its creator crashed.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"
#include "controller/platforms/testbed/program.h"
#include "controller/site/layout.h"

namespace zq::testbed {

// The Compose project whose containers are the nodes; see project.h.
struct ProjectState {
  struct Container {
    std::string node, service, id, cgroup;
    std::string restart;  // its own policy
    std::string log;      // may be empty
  };
  std::string engine, name;
  bool is_attached = false;  // it is the user's, and must stay as it is
  Identity command = {};     // the process with which the testbed ends; PID 0 = none
  std::vector<Container> containers = {};
  std::map<std::string, Identity> networks = {};  // by node, the process whose exit ends its network
  std::string cpu_cgroup = {};  // its waits for a CPU show an overload of the machine; empty = none does
  std::vector<std::string> allowed_hosts = {};  // those outside that a copy may call; see compose::declared_hosts()
};

struct State {
  std::string cluster;
  bool complete = false;              // up() finished
  std::vector<std::string> netns;     // all network namespaces of the testbed
  std::optional<Launch> environment;  // the WAN emulator, if the testbed has links
  std::vector<Launch> agents;
  std::vector<Launch> launches;
  std::string bin_dir = {};           // absolute path of --bin-dir; empty if not given
  Parameters parameters = {};         // those that were given to the recipe
  std::vector<std::string> env = {};  // the recipe's [env], as "NAME=value"
  RunSetup setup = {};
  std::optional<ProjectState> project = {};
};

Status save_state(const State& state);
// Loads the state. Returns kNotFound if the testbed does not exist. A directory without a state file, left by an early
// crash, yields an empty, incomplete state.
Result<State> load_state(const std::string& cluster);

// Locks the testbed for creation or removal, until the descriptor is closed or the process dies. Returns kExists if
// another process holds the lock for more than two seconds. If the testbed's directory is missing, creates it if
// `create` is set and returns kNotFound otherwise.
Result<UniqueFd> lock_testbed(const std::string& cluster, bool create);

// Marks the testbed as used by this process until the descriptor is closed. Returns kExists if another process uses it.
Result<UniqueFd> use_testbed(const std::string& cluster);
// Returns the PID that holds the lock of use_testbed(), if any. The holder must not call this: it would lose the lock.
std::optional<int> user_of_testbed(const std::string& cluster);

// Removes the testbed's disks, processes, mounts, namespaces, cgroups and files, in this order. Continues after
// failures and lists the leftovers in the error. The state file stays until everything else is gone. The caller must
// hold lock_testbed(), unless the testbed has no directory.
Status tear_down(const State& state);

}  // namespace zq::testbed
