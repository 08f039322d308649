// `zonequake explain`: the cause and the remedy of each code that a report can show.
#pragma once

#include <CLI/CLI.hpp>

namespace zq {

void add_explain_command(CLI::App& app, int& exit_code);

}  // namespace zq
