// Finds the machines that a run leaves alone although the loss of their zone would take them.
#pragma once

#include "results/records/findings.h"
#include "results/records/scope.h"

namespace zq {

// Names the nodes in kNeverLostZone, and the scheduler's hosts that are no nodes of the cluster file. If the targets of
// each fault stand for their zones, their other hosts are named too, and a pod there that apps may need prevents a
// pass. So does an app's own pod in a zone without nodes.
[[nodiscard]] Findings assess_never_lost(const ScopeFacts& facts);

}  // namespace zq
