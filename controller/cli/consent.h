// The one question that every command asks before it can change something of the user's.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>
#include <string>

#include "agent/base/error.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// What a command is about to do.
struct Intent {
  std::string text;  // whole lines
  // It is the single action that the user has named. Naming a real cluster for that is consent enough, but naming a
  // project is not, as the user may expect a sandbox.
  bool is_named = false;
};

// Adds --yes. `yes` must outlive the command.
CLI::Option* add_yes_option(CLI::App& command, bool& yes);

// Prints the intent and what no sandbox contains, and then works like confirm(). Does nothing if only a testbed or a
// sandbox can change.
[[nodiscard]] Status ask_for_consent(const Cluster& cluster, const Intent& intent, bool yes, std::FILE* out);

}  // namespace zq
