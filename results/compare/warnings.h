// Finds what limits the comparison of one experiment. Call both functions after classify_differences().
#pragma once

#include <string>
#include <vector>

#include "results/compare/compared_runs.h"

namespace zq::comparison {

// Adds other possible causes of a difference to ComparedExperiment::warnings. They do not change the verdict.
void add_warnings(ComparedExperiment& experiment);
// Returns the reasons why a regression may have been missed, without final periods. Each prevents a pass.
[[nodiscard]] std::vector<std::string> doubts_about(const ComparedExperiment& experiment);

}  // namespace zq::comparison
