// What `survive` and `failover` share: both run generated steps, and give one answer for all of them.
#pragma once

#include "controller/cli/cluster_arguments.h"
#include "controller/cli/live/web_server.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/survive/request_arguments.h"
#include "controller/cli/variants.h"
#include "experiments/format/experiment/survive_spec.h"
#include "results/compare/release_check.h"
#include "results/records/fix.h"

namespace zq {

struct Survival;  // results/report/services/survival.h

// The only label of the runs with which --fix tries a change.
inline constexpr const char* kTriedFixLabel = "tried_fix";

struct SurviveArguments {
  RequestArguments requests;
  std::vector<std::string> labels, libraries;
  std::vector<FixChange> changes;  // of the copy; see SurviveSpec::tries_fix
  SurviveSpec spec;
  std::string cluster, name_space, group, db = default_db(), page, save, measure, baseline;
  std::optional<comparison::ReleaseResults> baseline_results;  // run_survive() reads them
  ComposeArguments project;
  TestbedArguments testbed;
  SafetyArguments safety;
  VariantArguments variants;
  ListenArguments listen;
  ResultFiles files;
  unsigned repeat = 1;
  bool json = false, resume = false, fixes = false;

  [[nodiscard]] std::FILE* terminal() const { return json ? stderr : stdout; }

  // Adds the options of the requests, --rate, --recover-within and those for clients in pods.
  void add_objective_options(CLI::App& command);
  // Adds --variant, --baseline and --fail-on.
  void add_comparison_options(CLI::App& command);
  // Adds --fix and --library. The command must have all its other options.
  void add_fix_options(CLI::App& command);
  // Adds the groups "Results" and "Repeating and comparing", and leaves the latter open.
  void add_result_options(CLI::App& command);
};

// Receives an answer while its testbeds are still up, and returns the exit code.
using AnswerHandler = std::function<Result<int>(Survival, Store&, const Cluster&)>;
// Runs the steps. There is no answer for a comparison, or if no step was run. Returns the exit code.
Result<int> answer_survive(const SurviveArguments& arguments, ResultFiles& files, const AnswerHandler& handle);

// Does the whole command, and returns the exit code.
Result<int> run_survive(SurviveArguments arguments);

}  // namespace zq
