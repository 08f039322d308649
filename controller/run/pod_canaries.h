// Keeps the canaries of a Kubernetes cluster deployed for one run.
#pragma once

#include <optional>
#include <stop_token>

#include "controller/kubernetes/run_objects.h"
#include "controller/run/runner.h"

namespace zq {

// Returns the objects that runs create in the cluster, which must have a system that runs pods. Fails with kRefused if
// a run holds one of the nodes, because it still needs its canaries.
Result<kubernetes::RunObjects> unused_run_objects(const Cluster& cluster, const Testbed* testbed,
                                                  const std::stop_token& stop);

class PodCanaries {
 public:
  explicit PodCanaries(RunListener& listener) : listener_(listener) {}
  PodCanaries(const PodCanaries&) = delete;
  // Removes whatever deploy() has created. Tells the listener if that fails.
  ~PodCanaries();

  // Does nothing if no system of the cluster runs pods. The cluster must outlive this object.
  Status deploy(const Cluster& cluster, const Testbed* testbed, const std::stop_token& stop);

 private:
  RunListener& listener_;
  std::optional<kubernetes::RunObjects> claimed_;
};

}  // namespace zq
