// The options with which a user permits more on a real cluster, for all commands that plan or inject faults.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>

#include "controller/cli/cluster_arguments.h"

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
  // On a real cluster, prints `intent` (whole lines on what the command will do) and the cluster's limits, and then
  // works like confirm(). Does nothing on a testbed.
  [[nodiscard]] Status obtain_consent(const Cluster& cluster, const std::string& intent, std::FILE* out) const;
};

}  // namespace zq
