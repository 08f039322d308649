#pragma once

namespace zq {

// Parses the arguments of main(), runs the command that they name, and returns a value of exit_code.h.
[[nodiscard]] int run_command_line(int argc, char** argv);

}  // namespace zq
