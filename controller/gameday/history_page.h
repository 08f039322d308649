// Renders the game day history as a single HTML file that needs no network and no script.
#pragma once

#include <string>
#include <vector>

#include "controller/gameday/history.h"

namespace zq {

// Returns the HTML document. All names and texts are escaped, and local paths are removed.
[[nodiscard]] std::string histories_page(const Store& store, const std::vector<GameDayHistory>& histories);

}  // namespace zq
