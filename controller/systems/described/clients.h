// The clients that a system file describes in [client] and [canary].
#pragma once

#include <set>
#include <utility>

#include "agent/base/url.h"
#include "controller/systems/system_kind.h"

namespace zq::described {

// These are SystemKind::write_clients and SystemKind::make_scheduler.
Result<std::vector<WriteClient>> write_clients(const Cluster& cluster, const SystemSpec& system);
std::unique_ptr<Scheduler> make_canary_client(const Cluster& cluster, const SystemSpec& system, std::size_t node_count,
                                              SendToScheduler send);

// client_connections() pairs each node that runs a client with each of its `servers`. The system must have a system
// file. Fails with kInput if a server has no port.
using ClientConnections = std::set<std::pair<NodeId, HostPort>>;
Result<ClientConnections> client_connections(const Cluster& cluster, const SystemSpec& system);

}  // namespace zq::described
