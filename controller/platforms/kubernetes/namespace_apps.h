// Turns the workloads of a Kubernetes namespace into the apps and services of a cluster. Does no I/O.
#pragma once

#include "controller/platforms/kubernetes/probe_requests.h"

namespace zq::kubernetes {

// Completes the cluster, which must have a pod_system(), from one namespace:
// - If that system's `namespaces` has it, each workload becomes an app, unless the cluster file has one for it.
//   Whatever else runs there, or has an accepted risk, is added to Cluster::not_judged.
// - The user's apps in it get their owners, Services and Leases.
// - A service that names one of its Services gets that cluster IP, and belongs to the apps behind it.
// - Every other Service of an app gets the app's readiness probe. An app without requests gets the reason.
// Fails with kInput if the namespace or an app has no workload, if the clients cannot use a service of the user, or if
// something would count their pods.
Status add_namespace(Cluster& cluster, const NamespaceListing& listing);

// Adds to Cluster::cluster_ips. Without a selector, a Service counts only if `slices` show that pods are behind it.
void add_cluster_ips(const nlohmann::json& services, const nlohmann::json& slices, Cluster& cluster);

}  // namespace zq::kubernetes
