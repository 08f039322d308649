// Reads the [[service.step]] tables of a service; docs/steps.md has their keys.
#pragma once

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Sets the service's `steps`, `expressions` and `http`, and adds errors to the table's report. Its `timeout`,
// `headers`, `secrets` and `from_controller` must be set. It does not compile the expressions.
void read_steps(TomlTable& service_table, ServiceSpec& service);

}  // namespace zq
