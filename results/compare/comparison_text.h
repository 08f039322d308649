// Formats a comparison as text tables.
#pragma once

#include <cstddef>
#include <string>

#include "results/compare/compared_runs.h"

namespace zq::comparison {

// Renders the comparison, wrapped to `width` columns where possible.
[[nodiscard]] std::string render_comparison(const Comparison& comparison, std::size_t width, bool color);

}  // namespace zq::comparison
