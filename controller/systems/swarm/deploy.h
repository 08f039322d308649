// Deploys zonequake's test apps (canaries) as Docker Swarm services.
#pragma once

#include <memory>

#include "controller/systems/common/canary_scheduler.h"

namespace zq::swarm {

std::unique_ptr<Scheduler> make_scheduler(const Cluster& cluster, const SystemSpec& system, std::size_t node_count,
                                          SendToScheduler send);

}  // namespace zq::swarm
