// Keeps the canaries of a Kubernetes cluster deployed for one run.
#pragma once

#include <stop_token>

#include "controller/platforms/kubernetes/api/run_objects.h"
#include "controller/run/runner.h"

namespace zq {

// Returns the objects that runs create in the cluster, which must have a system that runs pods. Fails with kRefused if
// a run holds one of the nodes, because it still needs its canaries.
Result<kubernetes::RunObjects> unused_run_objects(const Cluster& cluster, const Site* testbed,
                                                  const std::stop_token& stop);

// Works like Platform::deploy(). The result tells the listener if it cannot remove the canaries.
Result<std::unique_ptr<Deployment>> deploy_pod_canaries(const Cluster& cluster, const Site* testbed,
                                                        RunListener& listener, const std::stop_token& stop);

}  // namespace zq
