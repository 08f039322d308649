// Collects the data for assessing undeclared addresses (not in the cluster file), after a run and for `plan --live`.
#pragma once

#include "controller/run/context.h"
#include "controller/run/monitors/address_follower.h"
#include "controller/run/preparation.h"
#include "controller/run/service_uses.h"
#include "controller/verify/undeclared.h"

namespace zq {

// Returns the addresses that services, checks and systems' queries connect to. Host names are resolved now, where the
// query runs, which takes up to a few seconds. Prometheus servers are left out: they only monitor.
[[nodiscard]] QueryTargets find_query_targets(const RunContext& run);

// Reports undeclared addresses in the packet `counters`, and [[external]] entries, that may let traffic bypass a fault.
[[nodiscard]] Findings find_undeclared(const RunContext& run, const Plan& plan, const AddressFollower& addresses,
                                       const std::map<NodeId, zonequake::EvidenceReply>& counters);

// Collects the input of results/verdict/scope, without what only a platform knows.
[[nodiscard]] ScopeFacts observe_scope(const RunContext& run, const Preparation& preparation,
                                       const AddressFollower& addresses, const ObservedTraffic& traffic);
// Ends the run if `[verify] service_paths` already rules out a pass, so that no fault does harm in vain.
Status require_service_paths(const RunContext& run, const Preparation& preparation, const AddressFollower& addresses,
                             const RecordedConnections& connections);

// Returns, for `plan --live`, the addresses that the nodes talk to within the next seconds, by node.
// kUnavailable: an agent did not answer.
Result<std::vector<std::vector<IpAddress>>> listen_to_nodes(const RunContext& run);

// Returns the undeclared addresses from listen_to_nodes() that talk to both sides of a fault and are not exempt.
[[nodiscard]] std::vector<UndeclaredAddress> find_undeclared(const Cluster& cluster, const Plan& plan,
                                                             const Inventories& inventories,
                                                             const std::vector<std::vector<IpAddress>>& far_ends);

}  // namespace zq
