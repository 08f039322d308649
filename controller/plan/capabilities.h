// Checks that the nodes have the capabilities that a plan needs.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agent/base/impairment.h"
#include "controller/plan/plan.h"

namespace zq {

// Fails with kRefused, and names each node, its missing capability and what needs it. Succeeds if the capabilities are
// unknown.
Status check_capabilities(const PlanInput& input, const Plan& plan);

// Returns the capabilities beyond `present` that a node needs to impair one direction with a mechanism such as netem.
[[nodiscard]] std::vector<const char*> missing_pieces(const std::set<std::string>& present, Direction direction,
                                                      Means means);

}  // namespace zq
