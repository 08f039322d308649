// Describes a plan for the rules that decide what its faults leave out; see results/verdict/scope.
#pragma once

#include "controller/plan/plan.h"
#include "results/records/scope.h"

namespace zq {

// `paths` has what a run has observed of them, if the targets of the faults stand for their zones. This function adds
// the members that follow from the plan.
[[nodiscard]] ScopeFacts scope_facts(const Cluster& cluster, const Plan& plan,
                                     const std::optional<PodPlacement>& placement, std::optional<ServicePaths> paths);

}  // namespace zq
