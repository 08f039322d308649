// The options that choose a cluster: a file, or a context of kubectl, and the workloads in either.
#pragma once

#include "controller/cli/inputs.h"

namespace zq {

// The options --compose, --place and --exclude. use_defaults() passes the first file to --cluster.
struct ComposeArguments {
  std::vector<std::string> files, places, excluded;

  void add_options(CLI::App& command);
  // Fails with kInput.
  Status add_to(ClusterChoice& choice) const;
};

// Adds --cluster, --context, --namespace and --group. `arguments` must outlive the command.
void add_cluster_options(CLI::App& command, ClusterChoice& arguments);
// These add some of them to a command that has --cluster; use_defaults() derives its value from them.
void add_context_option(CLI::App& command);
void add_workload_options(CLI::App& command, std::string& name_space, std::string& group);

// Calls read_cluster() and apply_choice(), and prints the warnings. It lists no workloads; see add_workloads().
Result<Cluster> find_cluster(const ClusterChoice& choice);

// Declares the DNS names and addresses among `stores` that the cluster lacks, and returns those. Fails like
// declare_addresses().
Result<std::map<std::string, std::string>> declare_stores(const std::vector<std::string>& stores, Cluster& cluster);

// Calls Platform::add_workloads(), and prints its warnings. Call it once, after any change of the services.
Status add_workloads(Cluster& cluster, AgentUse agents = AgentUse::kNeeded);

}  // namespace zq
