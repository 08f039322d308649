// Parses the table [compose] of a cluster file.
#pragma once

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Sets the testbed and the networks of the cluster, to whose path the Compose files are relative. Reports mistakes to
// the table's report.
void read_compose(TomlTable& table, Cluster& cluster);

}  // namespace zq
