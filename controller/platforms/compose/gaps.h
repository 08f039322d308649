// Finds what the faults of a run on a Compose project leave out.
#pragma once

#include "controller/plan/plan.h"
#include "controller/platforms/compose/containers.h"
#include "results/records/connections.h"
#include "results/records/findings.h"

namespace zq::compose {

struct RunningContainer {
  std::string node, service;
  std::string unix_sockets = {};  // the text of its /proc/net/unix
  std::vector<ContainerMount> mounts = {};
};

// Names the containers that are no nodes, and the shared volumes, as never lost. A side of a fault on which nothing
// runs prevents a pass, and so does a Unix socket that leads around a network fault.
[[nodiscard]] Findings assess_containers(const Cluster& cluster, const Plan& plan,
                                         const std::vector<RunningContainer>& running);

// A call through a published port prevents a pass if it avoids a network fault.
[[nodiscard]] Findings assess_published_ports(const Cluster& cluster, const Plan& plan,
                                              const std::vector<ConnectionGroup>& groups);

}  // namespace zq::compose
