// Decides whether a run stays valid when nodes are lost or join (Limits::max_churn). Such a node has no working gate,
// so its peers must enforce all of its faults. The rule ignores when it happened: a lost agent takes its evidence with
// it, and a system may list a new node only after the heal. It does no I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/prefix_map.h"
#include "controller/plan/plan.h"

namespace zq {

// A new member of a system that is not in the cluster file.
struct Joiner {
  std::set<IpAddress> addresses;
  bool votes = false;
};

class ChurnRule {
 public:
  // Takes linear time; lose() and join() do not depend on the number of nodes. `cluster` and `plan` must outlive it.
  static Result<ChurnRule> make(const Cluster& cluster, const Experiment& experiment, const Plan& plan);

  // These count one more node. They fail with kRefused and the reason, and change nothing, if that invalidates the run.
  Status lose(NodeId node);
  Status join(const std::string& name, const Joiner& joiner);

  // Fails if a lost node shares an address with another group, as only the holders' gates filter such an address.
  // `was_seen` says whether a gate counted it as undeclared; one like a container bridge's never leaves its node.
  [[nodiscard]] Status check_shared(const IpAddress& address, const NodeSet& holders, bool was_seen) const;
  // Returns where multicast escapes the faults now, because only its receiver can filter it.
  [[nodiscard]] std::vector<UntreatedMulticast> untreated() const;

 private:
  using GroupPair = std::pair<GroupId, GroupId>;

  ChurnRule(const Cluster& cluster, const Plan& plan, double share);
  [[nodiscard]] Status check_share() const;
  // Checks that the peers of `group` enforce its faults for a node that their gates know as the group `seen_as`.
  [[nodiscard]] Status check_peers(GroupId group, GroupId seen_as) const;
  [[nodiscard]] GroupPair groups_of(std::pair<NodeId, NodeId> path) const;

  const Cluster& cluster_;
  const Plan& plan_;
  std::size_t allowed_, joined_ = 0;
  std::set<NodeId> lost_;
  std::map<GroupId, std::string> open_;                        // a node of the group that has no gate
  std::map<NodeId, const char*> needed_;                       // why the run cannot do without a node
  std::vector<std::vector<std::pair<NodeId, NodeId>>> paths_;  // between groups, by either end
  std::map<GroupPair, std::size_t> paths_left_;
  PrefixMap<GroupId> externals_;
  std::map<GroupId, IpPrefix> uncovered_;  // an address of the group outside its zones' subnets
  std::map<std::string, std::set<GroupId>> zone_groups_;
  std::set<std::string> zones_with_steps_;
};

}  // namespace zq
