// Runs the local programs that notifications and game days need, such as systemctl and sendmail.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq {

// Runs a program with `input` on stdin and returns its stdout. No shell interprets the arguments. Kills the program
// after `time_limit`. Fails with kUnavailable and the last line of stderr if the program is missing, times out or exits
// with a non-zero code.
Result<std::string> run_tool(std::vector<std::string> argv, Nanos time_limit, std::string_view input = {});

}  // namespace zq
