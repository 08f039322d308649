// Shows how far a command has got with many similar items, such as the pages of a site.
#pragma once

#include <cstddef>
#include <cstdio>
#include <functional>
#include <string>

#include "agent/base/time.h"

namespace zq {

// Returns a function that prints lines like "  120 of 420 pages" to `out`, at most one for each `pause`. Work that
// takes less than that prints nothing.
[[nodiscard]] std::function<void(std::size_t done, std::size_t all)> progress_printer(
    std::string items, std::FILE* out = stderr, Nanos pause = std::chrono::seconds(2));

}  // namespace zq
