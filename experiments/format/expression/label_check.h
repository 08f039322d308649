// Checks an expression's signals and label values against a cluster file.
#pragma once

#include <string>
#include <vector>

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/expression/expression.h"

namespace zq {

// Reports label values that the cluster does not have, signals that nothing in the cluster provides, `replicas` without
// an app, and misspelt bounds. `selections` are the names from [select], which are also valid values for nodes and
// zones.
void check_labels(const Expression& expression, const Cluster& cluster, const std::vector<std::string>& selections,
                  TomlReport& report);

}  // namespace zq
