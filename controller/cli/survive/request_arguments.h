// The arguments that say which requests to send. `survive`, `failover` and `try` share them.
#pragma once

#include <CLI/CLI.hpp>
#include <map>
#include <string>
#include <vector>

#include "controller/run/platform.h"

namespace zq {

struct RequestArguments {
  std::vector<std::string> urls;
  std::map<std::string, std::string> options;  // those for ServiceOptions that were given, by name

  // Adds --base, --header, --timeout and --check.
  void add_options(CLI::App& command);
  // Adds one more of the options for ServiceOptions.
  void add_option(CLI::App& command, const char* name, const char* kind, const char* help);

  // Both fail with kInput if an argument is invalid.
  Status add_to(ClusterChoice& choice) const;
  // Sets the cluster's services and their options, and warns of what a recording has left open.
  Status add_to(Cluster& cluster) const;
};

}  // namespace zq
