// Cleans up after runs whose controller exited while their packet filters were still attached to the nodes.
#pragma once

#include <functional>
#include <string>

#include "controller/run/hosting.h"
#include "experiments/format/cluster/cluster.h"
#include "results/store/store.h"

namespace zq {

// Heals the nodes held by runs whose controller ran on this machine and has exited, without waiting for the agents'
// lease and orphan timeouts. Prints a line for each such run and returns whether there was one. Contacts the agents
// only if the store has a run that started within the last hour and was interrupted.
bool end_abandoned(const Store& store, const Cluster& cluster, const Hosting& hosting,
                   const std::function<void(const std::string&)>& print);

}  // namespace zq
