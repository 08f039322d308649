// A comparison for programs, and for reports that draw it.
#pragma once

#include <string>

#include "results/compare/compared_runs.h"

namespace zq::comparison {

// Everything that is known, the values of each run included; results/comparison.schema.json describes it.
[[nodiscard]] std::string comparison_json(const Comparison& comparison);

}  // namespace zq::comparison
