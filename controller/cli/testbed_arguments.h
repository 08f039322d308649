// The options that say whether a command uses a cluster that is up, or creates and removes a testbed.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/campaign/cluster_target.h"
#include "controller/cli/inputs.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// The command-line options --testbed, --keep, --agent, --bin-dir and --set.
struct TestbedArguments {
  bool make = false, keep = false;
  std::string agent = default_agent(), bin_dir;
  std::vector<std::string> settings = {};

  void add_options(CLI::App& command);
};

// Returns the cluster with the recipe's parameters overridden by `settings`, the KEY=VALUE arguments of --set.
Result<Cluster> with_parameters(Cluster cluster, const std::vector<std::string>& settings);

// Returns a function that prints each line to `out`, indented.
[[nodiscard]] PrintLine printing_to(std::FILE* out);

// Validates the options, the cluster's systems and its recipe, and opens the running testbed unless one is to be
// created. Fails with kInput.
Result<std::unique_ptr<ClusterTarget>> open_target(const TestbedArguments& arguments, const Cluster& cluster);

}  // namespace zq
