// Derives the facts of `zonequake check` from lists of Kubernetes objects, without agents.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "controller/systems/adapter.h"
#include "controller/systems/kubernetes/workloads.h"

namespace zq::kubernetes {

// Returns one member for each of the Node objects, in their order.
[[nodiscard]] std::vector<Member> node_members(const Cluster& cluster, const SystemSpec& system,
                                               const nlohmann::json& nodes);

// Adds the nodes, workloads, control plane pods, webhooks and DNS of the whole cluster. What cannot be listed is
// recorded as unknown, with the error's message. If the system has `namespaces`, only their workloads get a row in
// the table, and only the webhooks that can reject their pods are added.
void add_cluster_facts(const Cluster& cluster, const SystemSpec& system, const ListObjects& list, Facts& facts);

}  // namespace zq::kubernetes
