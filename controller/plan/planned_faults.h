// Describes the experiment's faults for the stored plan.
#pragma once

#include <vector>

#include "controller/plan/faults.h"

namespace zq {

[[nodiscard]] std::vector<PlannedFault> describe_faults(const PlanInput& input,
                                                        const std::vector<ResolvedFault>& faults);

}  // namespace zq
