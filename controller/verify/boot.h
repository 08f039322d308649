// Says which of the systems' units a boot would start. `zone-down` starts a unit again even if a boot would not, so a
// cluster can recover from it and still stay down after a real power failure.
#pragma once

#include <vector>

#include "controller/site/boot_unit.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/findings.h"

namespace zq {

struct NodeDiagnosis;
struct Plan;

// Returns the systemd unit of each system on each of its nodes; a testbed has none. `described` is by node, or empty.
[[nodiscard]] std::vector<BootUnit> boot_units(const Cluster& cluster, const std::vector<NodeDiagnosis>& described);

// Returns a note for each unit that a boot would not start, on the nodes that the plan kills as a whole.
[[nodiscard]] Findings assess_boot_units(const Cluster& cluster, const Plan& plan, const std::vector<BootUnit>& units);

}  // namespace zq
