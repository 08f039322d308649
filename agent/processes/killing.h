// Kills groups of processes simultaneously, so that none of them observes the death of another.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/cgroup.h"
#include "agent/processes/connections.h"

namespace zq {

// The processes that one kill fault targets.
struct KillTarget {
  std::vector<ProcessCgroup> cgroups;
  bool whole_node = false;  // also kill containers that started later; see node_containers.h
  // If set, the kill simulates a power loss: connections close without a FIN or RST.
  std::shared_ptr<const NodeAddresses> powerless = nullptr;

  // Filled in by kill_together().
  std::vector<std::vector<int>> processes = {};  // PIDs in each cgroup
  std::vector<std::string> commands = {};        // first command line in each cgroup
  Status status = {};

  [[nodiscard]] std::size_t count() const;
  // Returns whether all listed processes have exited. Ignores processes that started later.
  [[nodiscard]] bool gone() const;
};

// Freezes the cgroups, runs the callback `still` while they are frozen, then kills them. Does not wait for their exit.
void kill_together(std::vector<KillTarget>& targets, const std::function<void()>& still);

// Returns one line for each command in `killed` (cgroup to command line) that no longer runs on the node. Compares
// command lines, because a container may have restarted in another cgroup.
[[nodiscard]] std::vector<std::string> find_missing(const std::map<std::string, std::string>& killed);

}  // namespace zq
