// Finds what the faults of a run on a Compose project leave out.
#pragma once

#include <span>

#include "results/records/connections.h"
#include "results/records/findings.h"
#include "results/records/scope.h"

namespace zq {

// Names the containers that are no nodes, and the shared volumes, as never lost. A side of a fault on which nothing
// runs prevents a pass, and so does a Unix socket that leads around a network fault.
[[nodiscard]] Findings assess_containers(const ScopeFacts& facts);

// A call through a published port prevents a pass if it avoids a network fault.
[[nodiscard]] Findings assess_published_ports(const ScopeFacts& facts, std::span<const ConnectionGroup> groups);

}  // namespace zq
