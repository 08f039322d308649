// Resolves cluster files that take their nodes from Kubernetes with the key `nodes_from`. The nodes are appended to the
// file's text, so that a stored run needs no API and the positions in messages stay right.
#pragma once

#include <string>

#include "experiments/format/cluster/cluster.h"

namespace zq {

// Returns whether the text of a cluster file has the key `nodes_from`.
[[nodiscard]] bool has_nodes_from(const std::string& text);

// Parses such a file with the current nodes, and saves those for with_last_nodes(). Fails like kubernetes::Client, and
// with kInput for mistakes in the file.
Result<Cluster> with_current_nodes(const std::string& text, const std::string& path);

// Like with_current_nodes(), for commands that must work during a fault. If the API does not respond within 2 s, it
// uses the saved nodes and adds a warning.
Result<Cluster> with_last_nodes(const std::string& text, const std::string& path);

// Lists the nodes again if the cluster takes them from Kubernetes, and otherwise returns a copy. Reads no cluster file.
Result<Cluster> refresh_nodes(const Cluster& cluster);

}  // namespace zq
