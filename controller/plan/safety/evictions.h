// Computes what faults on nodes do to the pods there: which namespaces they affect, and when pods are evicted. For a
// scheduler with groups, an eviction is the replacement or the kill of an instance, which only a live plan foresees.
#pragma once

#include "controller/plan/fault_demands.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan.h"

namespace zq {

// Fills in `eviction`, `evicting`, `other_namespaces` and `workloads`. Needs `zones_cut`, and the plan's groups,
// faults and processes.
void add_harm_to_pods(const PlanInput& input, const Plan& plan, const std::vector<ResolvedFault>& faults,
                      const FaultDemands& demands, BlastRadius& blast);

// Returns PlanInput::lengths with the phases that Phase::shorten_to lets end before an eviction. If that is not enough,
// it shortens nothing if the limit `evictions` is set; a testbed's default does not count. Otherwise it returns the
// shortest lengths, and fails with kRefused for the plan that has them.
Result<std::map<std::string, Nanos>> shorten_before_evictions(const PlanInput& input, const Plan& plan);

// Returns "a loss of more than 42s can evict shop/web-0 (tolerates 60s)", and what that assumes.
[[nodiscard]] std::string describe_eviction(const EvictionOutlook& outlook);
// Returns lines for the other namespaces, the workloads that go down, and evictions, where they apply. They have no
// newline.
[[nodiscard]] std::vector<std::string> describe_harm_to_pods(const BlastRadius& blast);

}  // namespace zq
