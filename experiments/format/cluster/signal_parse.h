// Reads the [[signal]] entries of a cluster file, which query the user's own metrics and alerts.
#pragma once

#include <vector>

#include "experiments/format/cluster/request_parse.h"

namespace zq {

std::vector<SignalSpec> read_signals(TomlTable& root, RequestContext& context);

// Fails with kInput if a [[signal]] should be a [[service]]. The parser accepts those, because stored runs have them.
Status refuse_health_checks(const Cluster& cluster);

}  // namespace zq
