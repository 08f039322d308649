// Queries each system once for its members and their topology labels. It changes nothing.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "controller/run/hosting.h"
#include "controller/systems/adapter.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct RollCall {
  std::map<std::string, std::vector<Member>> members;  // by system, if it answered
  std::map<std::string, std::string> silent;           // by system: why the query failed
  std::map<std::string, std::string> unable;           // by system: why no query is possible
  std::map<std::string, Referrals> referrals = {};     // by system

  // Returns the topology labels of all members.
  [[nodiscard]] std::vector<TopologyClaim> topology_labels() const;
};

// Runs each query once and returns the results in the same order. Query IDs must be unique per node.
using QueryOnce = std::function<std::vector<Result<zonequake::Observation>>(const std::vector<NodeQuery>&)>;

// Queries all systems of the cluster. Fails with kInput if an adapter rejects its settings, or
// with an error of resolve_access().
Result<RollCall> call_roll(const Cluster& cluster, const Hosting& hosting, const QueryOnce& run_queries);

}  // namespace zq
