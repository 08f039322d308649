// Reads the workloads of a cluster from the Kubernetes API.
#pragma once

#include "controller/site/site.h"

namespace zq {

// Applies kubernetes::add_namespace() to the system's `namespaces`, and to those of the user's own apps and requests.
// With ServiceOptions::follows_customers, it then applies kubernetes::add_customer_path().
// `testbed` may be null. Fails like that function and like kubernetes::Client.
Status add_current_workloads(Cluster& cluster, const Site* testbed);

// Fails with kInput if the Helm chart has no agents in its namespace. The cluster must have a pod_system().
Status require_chart(const Cluster& cluster);

// Has the clients' nodes try each service that repeats a probe, and removes those that a node cannot
// use. The API does not show all causes, such as a mesh or a check of the Host header, and a run does not start while
// any service fails. If an agent does not answer, that is left for the run to report. Returns a warning for each.
[[nodiscard]] std::vector<std::string> remove_unanswered_probes(Cluster& cluster, const Site* testbed);

}  // namespace zq
