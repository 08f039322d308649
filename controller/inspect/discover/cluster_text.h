// Renders a discovered cluster as a cluster file.
#pragma once

#include <string>

#include "controller/inspect/discover/draft.h"

namespace zq {

// Returns the draft as TOML. Unknown values are written as kToFillIn (agent/toml/names.h), which the cluster parser
// rejects. `origin` names the queried systems and agents for the comment at the top.
[[nodiscard]] std::string cluster_text(const Draft& draft, const std::string& name, const std::string& origin);

// Returns only the draft's [[region]] and [[external]] tables.
[[nodiscard]] std::string topology_text(const Draft& draft);

}  // namespace zq
