// The place where a cluster runs. This base class represents a real cluster, whose processes and network the controller
// reaches only through the agents. Testbed overrides all functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

class Site {
 public:
  struct ProcessInfo {
    std::string node, name;  // the WAN emulator is listed under the node "core"
    // Name or kind of the [[system]] that the process belongs to; empty for agents and the WAN emulator.
    std::string system = {};
    int pid = 0;
    bool alive = false;
    std::vector<std::string> logs = {};  // the paths of its output and of its other logs, if the recipe started it
    std::string cgroup = {};             // only of a container, below the cgroup v2 root
  };

  virtual ~Site() = default;
  [[nodiscard]] virtual bool is_testbed() const { return false; }
  // Returns the node's directory ("{dir}" in recipes and endpoints). Pass "{name}" to get a pattern for all nodes.
  [[nodiscard]] virtual std::string node_dir(const std::string& /*node*/) const { return {}; }
  // Returns the directory that all nodes share ("{cluster_data}").
  [[nodiscard]] virtual std::string cluster_data() const { return {}; }
  // Returns the path of the node's Disk (agent/os/disk.h), or an empty string if it has none.
  [[nodiscard]] virtual std::string disk(const std::string& /*node*/) const { return {}; }
  // Returns the name of the node's network namespace under /run/netns.
  [[nodiscard]] virtual std::string netns(const std::string& /*node*/) const { return {}; }
  // Returns the address of the node's agent if the cluster file has none, such as "unix:/run/NODE/agent.sock".
  [[nodiscard]] virtual std::string agent_endpoint(const std::string& /*node*/) const { return {}; }
  // Sends SIGKILL to all recipe processes of the nodes at once. Their agents keep running.
  virtual Status kill(const std::vector<std::string>& /*nodes*/) { return refuse(); }
  // Keeps a supervisor from restarting the nodes' processes before restart() does. Does not wait.
  virtual void expect_kill(const std::vector<std::string>& /*nodes*/) {}
  // Restarts killed processes with the same directories. Does not wait for them to become ready. First mounts the
  // disks that have lost power, and fails if their unsynced writes have survived.
  virtual Status restart(const std::vector<std::string>& /*nodes*/) { return refuse(); }
  [[nodiscard]] virtual Result<std::vector<ProcessInfo>> status() const { return {}; }
  // Returns kUnavailable if the WAN emulator has died, so that packets between zones are no longer impaired, and
  // like ProjectControl::check().
  [[nodiscard]] virtual Status environment_alive() const { return {}; }
  // Returns the total time for which the nodes' processes have waited for a CPU; see cgroup_cpu_wait().
  [[nodiscard]] virtual std::optional<Nanos> cpu_wait() const { return std::nullopt; }

 private:
  static Status refuse() { return fail(ErrorCode::kInternal, "the cluster is not a testbed"); }
};

// Returns each node's agent address: the one in the cluster file, or else that of `site`, which may be null. The
// address is empty for a node without an agent.
[[nodiscard]] inline std::vector<std::string> agent_addresses(const Cluster& cluster, const Site* site) {
  std::vector<std::string> addresses;
  for (const Node& node : cluster.nodes) {
    const bool is_of_site = node.agent.empty() && site != nullptr;
    addresses.push_back(!node.has_agent() ? "" : is_of_site ? site->agent_endpoint(node.name) : node.agent);
  }
  return addresses;
}

}  // namespace zq
