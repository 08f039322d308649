// Converts the steps, the program or the store of a service to what its client runs.
#pragma once

#include "agent.pb.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Returns nothing for a service with a single request over the network. `of_node` has "{ip}" and "{name}" for the
// journeys, and `of_reader` for reading their writes back. Its secrets are still references; see Access::attach().
[[nodiscard]] std::optional<zonequake::Journey> journey_of(const ServiceSpec& service, const PlaceholderValues& of_node,
                                                           const PlaceholderValues& of_reader);

// Sends the request to the address of a Kubernetes Service, because nodes do not use the cluster's DNS. The server
// still sees the name, as it does from a pod.
void aim_at_cluster_ip(const IpAddress& address, zonequake::HttpQuery& request);

}  // namespace zq
