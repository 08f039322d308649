// The networks, processes and sockets of the containers in a copy that is up.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/dataplane/netlink/sockets.h"
#include "agent/os/cgroup.h"
#include "controller/platforms/testbed/state.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::compose {

class CopiedNodes {
 public:
  static Result<CopiedNodes> open(const Cluster& cluster);

  // Returns the name of the node's network namespace.
  [[nodiscard]] std::string network_of(const Node& node) const;
  // Runs `work` in that namespace.
  Status enter(const Node& node, const std::function<Status()>& work) const;
  [[nodiscard]] std::vector<ProcessCgroup> cgroups_of(const Node& node) const;
  [[nodiscard]] std::vector<int> processes_of(const Node& node) const;
  // Returns the path of zonequake-load, which is beside the copy's agents.
  [[nodiscard]] std::string load_program() const;

  using SocketFilter = std::function<bool(const KernelSocket&)>;
  Result<std::vector<KernelSocket>> sockets_of(const Node& node, const SocketFilter& is_wanted) const;
  Status destroy(const Node& node, const std::vector<KernelSocket>& sockets) const;

 private:
  explicit CopiedNodes(testbed::State state) : state_(std::move(state)) {}

  testbed::State state_;
};

// Returns a new address for each of the store's own. It is at the end of the subnet, which Docker reaches last.
Result<std::map<IpAddress, IpAddress>> choose_new_addresses(const Cluster& cluster, const Node& store);

}  // namespace zq::compose
