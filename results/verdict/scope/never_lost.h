// Finds the machines that a run leaves alone although the loss of their zone would take them.
#pragma once

#include "controller/plan/plan.h"
#include "results/records/findings.h"

namespace zq {

// Names the nodes in kNeverLostZone, and the hosts of the placement that are no nodes of the cluster file. With
// `whole_zones`, the targets of each fault stand for their zones: their other hosts are named too, and a pod there
// that apps may need prevents a pass. So does an app's own pod in a zone without nodes.
[[nodiscard]] Findings assess_never_lost(const Cluster& cluster, const Plan& plan,
                                         const std::optional<PodPlacement>& placement, bool whole_zones);

}  // namespace zq
