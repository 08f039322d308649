// Finds a node's containers, executors and VMs, and the services that supervise them. Killing the node kills them too,
// although no cluster file lists them.
//
// They are recognised by their cgroups: container runtimes put the container ID in the name, systemd keeps VMs in
// machine.slice, and other process managers create top-level cgroups outside systemd's. All other services are spared,
// because the machine may need them. So are login sessions, their descendants, and testbeds.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// The properties of a process that decide whether it is killed with the node.
struct NodeProcess {
  int pid = 0;
  int parent = 0;
  std::string name;    // "sshd"
  std::string cgroup;  // cgroup v2 path: "/system.slice/docker.service"
  // Whether one of its cgroups, possibly only a v1 cgroup, has a container ID in its name.
  bool contained = false;
};

// Returns the sorted cgroup v2 paths, without a leading slash, that are killed with the node. `agent` is the agent's
// PID. Returns kRefused if the agent would be killed too, or if a container has no v2 cgroup.
Result<std::vector<std::string>> find_node_containers(const std::vector<NodeProcess>& processes, int agent);

// Does the same for the running processes, with this process as the agent. Returns an empty list unless the node is the
// whole machine: an agent in its own network namespace represents only that namespace.
Result<std::vector<std::string>> find_node_containers();

}  // namespace zq
