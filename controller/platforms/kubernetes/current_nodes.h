// Resolves cluster files that take their nodes from Kubernetes with the key `nodes_from`. The nodes are appended to the
// file's text, so that a stored run needs no API and the positions in messages stay right.
#pragma once

#include <stop_token>
#include <string>

#include "experiments/format/cluster/cluster.h"

namespace zq {

// Returns whether the text of a cluster file has the key `nodes_from`.
[[nodiscard]] bool has_nodes_from(const std::string& text);

// Parses such a file with the current nodes, and saves those for with_last_nodes(). Fails like kubernetes::Client, and
// with kInput for mistakes in the file. The nodes of `previous` stay if they are not Ready, so that a run waits for
// those that the last one has lost.
Result<Cluster> with_current_nodes(const std::string& text, const std::string& path, const Cluster* previous = nullptr);

// Like with_current_nodes(), for commands that must work during a fault. It returns the saved nodes at once, and
// queries the API only if there are none.
Result<Cluster> with_last_nodes(const std::string& text, const std::string& path);
// Reads the file of such a cluster again, and lists its nodes with a timeout of 2 s. `stop` ends a login. Returns a
// copy of any other cluster.
Result<Cluster> relist_nodes(const Cluster& last, const std::stop_token& stop);

// Works like with_current_nodes(), or if `is_urgent` like with_last_nodes(), on the file that `discover --all-nodes`
// would write for a context of kubectl, without its canary. An empty name means the current context.
Result<Cluster> cluster_of_context(const std::string& name, bool is_urgent);

// Lists the nodes again if the cluster takes them from Kubernetes, and otherwise returns a copy. Reads no cluster file.
Result<Cluster> refresh_nodes(const Cluster& cluster);
// Gives `current` the services of `last`, which a command may have changed or added, with the new numbers of their
// clients' nodes. Fails with kUnavailable if a service has none left.
Status keep_services(const Cluster& last, Cluster& current);

}  // namespace zq
