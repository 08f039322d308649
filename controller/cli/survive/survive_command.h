// What `survive` and `failover` share: both run generated steps, and give one answer for all of them.
#pragma once

#include "controller/cli/cluster_arguments.h"
#include "controller/cli/live/web_server.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/variants.h"
#include "experiments/format/experiment/survive_spec.h"

namespace zq {

struct SurviveArguments {
  std::vector<std::string> urls, labels;
  SurviveSpec spec;
  std::map<std::string, std::string> service_options;  // those that were given, by name
  std::string cluster, name_space, group, db = default_db(), page, save, measure;
  ComposeArguments project;
  TestbedArguments testbed;
  SafetyArguments safety;
  VariantArguments variants;
  ListenArguments listen;
  ResultFiles files;
  unsigned repeat = 1;
  bool json = false, resume = false;

  // Adds --rate, --recover-within and the options for clients in pods.
  void add_objective_options(CLI::App& command);
  // Adds the groups "Results" and "Repeating and comparing", and leaves the latter open.
  void add_result_options(CLI::App& command);
};

// Returns the exit code.
Result<int> run_survive(const SurviveArguments& arguments);

}  // namespace zq
