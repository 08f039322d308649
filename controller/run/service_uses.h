// Finds the addresses that the tested services use, by following their requests through the sampled connections. It
// does no I/O.
#pragma once

#include <span>

#include "agent.pb.h"
#include "controller/plan/plan.h"
#include "results/records/connections.h"
#include "results/records/scope.h"

namespace zq {

// What a run has seen so far.
struct ObservedTraffic {
  const RecordedConnections& connections;  // with the services' entries
  const std::optional<PodPlacement>& placement;
  std::map<NodeId, zonequake::EvidenceReply> counters = {};  // empty before the faults
};

// Returns the destinations of the programs that the requests reach, also through a broker, and of the tested workloads'
// instances, without the entries. What only other programs use is not `is_needed`, and nor are the callers of servers
// behind the entry.
[[nodiscard]] std::vector<UsedAddress> used_by_services(const Cluster& cluster, const Plan& plan,
                                                        const ObservedTraffic& traffic);

// It needs the counters.
[[nodiscard]] std::vector<EntryTraffic> count_entry_traffic(const Cluster& cluster, const Plan& plan,
                                                            const ObservedTraffic& traffic);

// No agent can tell where a DNS cache on loopback forwards to, such as dnsmasq or Docker's. So nodes without known
// `servers` get those that the cluster's nodes run. Returns whether that has added any.
bool assume_name_servers(const Cluster& cluster, std::span<const ListenerRecord> listeners, NameServers& servers);

// Returns the instances of those of Cluster::applications that may be stores after all: one has a connection to
// another, or runs the server of a common store.
[[nodiscard]] NodeSet observed_stores(const Cluster& cluster, const RecordedConnections& connections);

}  // namespace zq
