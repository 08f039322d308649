// Reads zonequake.toml, which has the defaults of --cluster and --db, and names folders of system files.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "agent/base/error.h"

namespace zq {

inline constexpr const char* kDefaultsFile = "zonequake.toml";

// The values from zonequake.toml. A field is empty if there is no such file or the file does not set it.
struct Defaults {
  std::string file = {};     // absolute
  std::string cluster = {};  // path of a cluster file, valid in the current directory
  std::string db = {};       // path of the results file, or the address of a results server
};

// Returns the defaults from the current directory or, if it has no such file, from $XDG_CONFIG_HOME (~/.config). The
// file is read once. Fails with kInput if it is invalid, or if another user can change it.
const Result<Defaults>& defaults();

// Lets every required --cluster option below `app` fall back to the defaults, unless an option that excludes it is
// given, and reports the fallback on stderr. Parsing throws CLI::ValidationError if a command needs a default from a
// file that cannot be used. Call this after all commands are added.
void use_defaults(CLI::App& app);

}  // namespace zq
