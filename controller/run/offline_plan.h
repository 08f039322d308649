// Plans experiments without contacting the cluster, for `plan` and for the checks that precede a `run`.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/plan/plan.h"

namespace zq {

// Fails with kInput and a position in the cluster file if a [[system]] is misconfigured so that it cannot be queried.
Status check_systems(const Cluster& cluster);

// Values that a run would read from the live cluster.
struct PlanAssumptions {
  std::map<std::string, double> bounds;        // in seconds
  std::map<std::string, std::string> leaders;  // system -> node
  Inventories inventories = {};
  PodReading pods = {};
  SystemVoters voters = {};
  NameServers name_servers = {};
};

struct OfflinePlan {
  Plan plan;
  std::vector<std::string> assumed_bounds;  // unknown time limits, set to kAssumedBound
};

// The value in seconds that is assumed for a bound (time limit) that depends on the live cluster and was not given.
inline constexpr double kAssumedBound = 30;

// Fails with kInput if a bound (time limit) `given` with --bound is not among those `used` by the experiment.
Status check_bound_names(const std::map<std::string, double>& given, const std::set<std::string>& used);

// Plans with the given assumptions. Fails like make_plan(), or with kInput if a --leader is missing or unknown.
Result<OfflinePlan> plan_offline(const Experiment& experiment, const Cluster& cluster, const PlanAssumptions& given);

// Tries each voting member of a system as its leader, in file order, and returns the first valid plan. If there is
// none, returns the error for the first member.
Result<OfflinePlan> plan_for_any_leader(const Experiment& experiment, const Cluster& cluster,
                                        const std::map<std::string, double>& bounds);

// Returns the valid plan for each voting member as leader, or a single plan if it does not depend on a leader.
Result<std::vector<OfflinePlan>> plan_for_each_leader(const Experiment& experiment, const Cluster& cluster);

}  // namespace zq
