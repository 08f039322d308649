// Parses the table [compose] of a cluster file.
#pragma once

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Reports mistakes to the table's report. `path` is that of the cluster file, to which the Compose files are relative.
ComposeSpec read_compose(TomlTable& table, const std::string& path);

}  // namespace zq
