// Checks an experiment against a cluster file.
#pragma once

#include "agent/base/error.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// Reports every problem that shows without contacting the cluster: unmet needs, empty selections, and unknown names or
// systems. The error is kInput, with the refusal code kNeedsNotMet.
Status check_against(const Experiment& experiment, const Cluster& cluster);

}  // namespace zq
