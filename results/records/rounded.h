// Durations and counts in the sentences of verdicts and reports.
#pragma once

#include <cstdint>
#include <string>

#include "agent/base/time.h"

namespace zq {

// Formats a duration to about two digits, such as "0.4 s", "29 s" or "1m24s".
[[nodiscard]] std::string rounded(Nanos duration);
// Formats a count with commas, such as "1,200".
[[nodiscard]] std::string grouped(std::uint64_t count);

}  // namespace zq
