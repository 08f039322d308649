// Puts a release check into words, for the terminal, the result files and the page.
#pragma once

#include "results/compare/release_check.h"

namespace zq::comparison {

[[nodiscard]] std::string render_release_check(const ReleaseCheck& check, std::size_t width, bool color);
// Returns `ReleaseCheck` of results/report/web/src/survival.ts.
[[nodiscard]] nlohmann::json release_check_json(const ReleaseCheck& check);

}  // namespace zq::comparison
