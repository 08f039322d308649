// Checks a blast radius against the limits of the cluster's owner and of the experiment. The stricter one applies.
//
// This folder decides whether a fault is safe to inject. It has the blast radius, the harm to workloads that are not
// being tested, the limits and the quorum rule.
#pragma once

#include "controller/plan/plan.h"

namespace zq {

// The cluster's limits with their defaults: one zone for an hour and nothing else on a real cluster, and everything on
// a testbed.
struct EffectiveLimits {
  std::size_t max_zones_cut = 0;
  bool quorum_loss = false, node_kills = false, evictions = false, bystanders = false;
  Nanos max_fault_length{};
};
[[nodiscard]] EffectiveLimits limits_of(const Cluster& cluster);
// Returns a text such as "at most 1 zone, no quorum loss, node kills, no evictions, no harm to bystanders, faults
// of up to 1h".
[[nodiscard]] std::string describe_limits(const Cluster& cluster);

// Returns whether both the cluster and the experiment allow a run to take a system's quorum.
[[nodiscard]] bool permits_quorum_loss(const Cluster& cluster, const Experiment& experiment);

// Adds the limits from a command's flags to the cluster. Fails with kRefused if one would raise a limit of the file.
Status add_limit_flags(Cluster& cluster, const ClusterLimits& flags);

// Fails with kRefused if the blast radius exceeds the cluster's limits. The message has a line for each exceeded limit,
// which begins with `source` and says how to raise it. The refusal's code is that of the first.
Status check_cluster_limits(const Cluster& cluster, const BlastRadius& blast, const std::string& source);
// Checks the experiment's own limits, and then the cluster's.
Status check_limits(const PlanInput& input, const BlastRadius& blast);
// Fails with kRefused unless faults may spare the traffic of suspects.
Status check_sparing_allowed(const Cluster& cluster);

}  // namespace zq
