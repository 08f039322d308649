// What the judge needs to know about the running containers of a Compose project.
#pragma once

#include "controller/platforms/compose/containers.h"
#include "results/records/scope.h"

namespace zq::compose {

struct RunningContainer {
  std::string node, service;
  std::string unix_sockets = {};  // the text of its /proc/net/unix
  std::vector<ContainerMount> mounts = {};
};

[[nodiscard]] ProjectContainers describe_containers(const Cluster& cluster,
                                                    const std::vector<RunningContainer>& running);

}  // namespace zq::compose
