// Adds what lies between the customers and the workloads of a namespace to the cluster that a command tests.
#pragma once

#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/probe_requests.h"

namespace zq::kubernetes {

// Call it after add_namespace(). `services` are those of all namespaces.
// - A URL of the user whose address the nodes would translate is sent from the controller instead.
// - Each entry point that no such URL covers, and that answers a trial request from this machine, becomes a service.
// - The addresses of both are declared as balancers, unless something already declares them.
// - The cluster's DNS and the ingress controllers become shared apps.
// Whatever it cannot read or reach is added to Cluster::not_judged.
Status add_customer_path(const Client& client, const NamespaceListing& listing, const Result<nlohmann::json>& services,
                         Cluster& cluster);

}  // namespace zq::kubernetes
