// Collects from the agents who talks to whom. A node that does not answer has no samples, and causes no error.
#pragma once

#include <stop_token>
#include <vector>

#include "controller/plan/addresses/attribution.h"
#include "controller/run/context.h"
#include "results/records/connections.h"

namespace zq {

// Bounds the work of the controller and the size of a recorded run, whatever the size of the cluster.
inline constexpr std::size_t kMostSampledNodes = 200;

// Adds nodes with an agent to `chosen`, from each zone in turn, until there are kMostSampledNodes or no others.
[[nodiscard]] NodeSet fill_sampled_nodes(const Cluster& cluster, NodeSet chosen);

struct SampledConnections {
  NodeSet nodes = {};              // whose agents take samples
  RecordedConnections first = {};  // with the services' entries
};

// Records a first sample, and makes the armed agents continue by themselves. It takes none if the cluster has no
// service, signal or own app. A large cluster prefers the nodes that the services' requests reach.
[[nodiscard]] SampledConnections begin_sampling_connections(const RunContext& run);
// Records the later samples and the services' entries, and returns them after the first. Call it after disarming, so
// that it cannot delay a heal. `before` has the addresses at the start of the run.
[[nodiscard]] RecordedConnections record_connections(const RunContext& run, SampledConnections begun,
                                                     const Inventories& before);

// Returns two samples of each node, without entries. Blocks for the `length` between them, which is at most 30 s. The
// agents need not be armed. Without heartbeats, the times are the nodes' own, and other nodes' containers are outside.
[[nodiscard]] RecordedConnections watch_connections(const Cluster& cluster, const Platforms& platforms, Fleet& fleet,
                                                    Nanos length, const std::stop_token& stop);
// Returns the addresses to which the clients of the services connect. A service with a command has none.
[[nodiscard]] std::vector<ServiceEntry> service_entries(const Cluster& cluster, Fleet& fleet, const SignalHub& hub);

}  // namespace zq
