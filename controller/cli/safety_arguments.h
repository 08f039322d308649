// The options with which a user permits more on a real cluster, for all commands that plan or inject faults.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>

#include "controller/campaign/cluster_target.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/consent.h"

namespace zq {

// Adds the options that set limits. `flags` must outlive the command.
void add_limit_options(CLI::App& command, ClusterLimits& flags);
// Works like find_cluster(), add_limit_flags() and add_workloads().
Result<Cluster> find_limited_cluster(const ClusterChoice& arguments, const ClusterLimits& flags,
                                     AgentUse agents = AgentUse::kNeeded);

// The options of a command that injects one fault after another.
struct SafetyArguments {
  ClusterLimits limits;
  bool yes = false, keep_going = false;

  void add_options(CLI::App& command);
  // Works like ask_for_consent(), adds the limits of a real cluster, and lets the target start.
  [[nodiscard]] Status obtain_consent(ClusterTarget& target, Intent intent, std::FILE* out) const;
};

}  // namespace zq
