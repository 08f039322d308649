// Renders the game day history for a terminal.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "controller/gameday/history.h"
#include "results/report/run_summary.h"

namespace zq {

// Renders the histories. Only the two newest game days of each are shown in full, unless `whole` is set.
[[nodiscard]] std::string render_histories(const Store& store, const std::vector<GameDayHistory>& histories, bool whole,
                                           const Invocation& invocation, std::size_t width, bool color);

}  // namespace zq
