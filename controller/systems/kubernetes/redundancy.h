// Derives from a workload's Services and PodDisruptionBudgets which of its pods it can spare. Does no I/O.
#pragma once

#include "controller/systems/facts.h"
#include "controller/systems/kubernetes/scheduling.h"
#include "controller/systems/kubernetes/workloads.h"

namespace zq::kubernetes {

// Sets the app's members from `needs_majority` on, except for `peers`. `workload` is one of `all`.
void read_redundancy(const PodWorkload& workload, std::span<const PodWorkload> all, AppFacts& app);

// Returns whether `other` can serve in place of `workload`: it runs the same commands of the same images, behind all of
// its Services. Headless Services count only if there are no others, and the two also share a disruption budget.
[[nodiscard]] bool stands_in_for(const PodWorkload& other, const PodWorkload& workload);

}  // namespace zq::kubernetes
