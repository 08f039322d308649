// The clients that a system file describes in [client] and [canary].
#pragma once

#include "controller/systems/system_kind.h"

namespace zq::described {

// These are SystemKind::write_clients and SystemKind::make_scheduler.
Result<std::vector<WriteClient>> write_clients(const Cluster& cluster, const SystemSpec& system);
std::unique_ptr<Scheduler> make_canary_client(const Cluster& cluster, const SystemSpec& system, std::size_t node_count,
                                              SendToScheduler send);

}  // namespace zq::described
