// Reads the [[signal]] entries of a cluster file, which check the user's own service.
#pragma once

#include <filesystem>
#include <vector>

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Reads all [[signal]] entries. A program like "./orders" is relative to `folder`, the cluster file's folder. The
// selector `from` is resolved only if `nodes_known`.
std::vector<SignalSpec> read_signals(TomlTable& root, const Cluster& cluster, const std::filesystem::path& folder,
                                     bool nodes_known);

}  // namespace zq
