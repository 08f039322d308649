// Collects from the agents who talks to whom. A node that does not answer has no samples, and causes no error.
#pragma once

#include <stop_token>
#include <vector>

#include "controller/plan/addresses/attribution.h"
#include "controller/run/context.h"
#include "results/records/connections.h"

namespace zq {

// Adds nodes with an agent to `chosen`, from each zone in turn, until there are kMostSampledNodes or no others.
[[nodiscard]] NodeSet fill_sampled_nodes(const Cluster& cluster, NodeSet chosen);

struct SampledConnections {
  NodeSet nodes = {};            // whose agents take samples
  RecordedConnections all = {};  // so far, with the services' entries
  bool has_ended = false;        // the agents take no more by themselves
};

// Records a first sample, and makes the armed agents continue by themselves. It takes none if the cluster has no
// service, signal or own app. A large cluster prefers the nodes that the services' requests reach.
[[nodiscard]] SampledConnections begin_sampling_connections(const RunContext& run);
// Ends that sampling, and records its samples and the services' entries, unless that is done. Call it after the heal,
// so that it cannot delay one. `before` has the addresses at the start of the run.
void end_sampling_connections(const RunContext& run, const Inventories& before, SampledConnections& sampled);
// After that, records two more samples of each node, and blocks for the `length` between them.
void sample_connections_again(const RunContext& run, const Inventories& before, Nanos length,
                              SampledConnections& sampled);

// Returns two samples of each node, without entries. Blocks for the `length` between them, which is at most 30 s. The
// agents need not be armed. Without heartbeats, the times are the nodes' own, and other nodes' containers are outside.
[[nodiscard]] RecordedConnections watch_connections(const Cluster& cluster, const Platforms& platforms, Fleet& fleet,
                                                    Nanos length, const std::stop_token& stop);
// Returns the addresses to which the clients of the services connect. A service with a command has none.
[[nodiscard]] std::vector<ServiceEntry> service_entries(const Cluster& cluster, Fleet& fleet, const SignalHub& hub);

}  // namespace zq
