// Options as Marathon's flags: the scheduler stands in for Marathon on real masters too.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/calibration/scheduler/program.h"

namespace zq::scheduler {

// Reads the command line. An exit code when the program is not to run: help was asked for, or
// something is wrong, which has been said on standard error.
[[nodiscard]] std::optional<int> parse_options(const std::vector<const char*>& arguments, Options& options);

}  // namespace zq::scheduler
