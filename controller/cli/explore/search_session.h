// The arguments and screens that `explore` and `explore limits` share.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/explore/cluster_lab.h"

namespace zq {

// The options that both commands have.
struct LabArguments {
  std::string cluster, testbed_name, system, name, output;
  std::string db = default_db(), timeout = "1s";
  TestbedArguments testbed;
  std::vector<std::string> labels, guards;
  SafetyArguments safety;
  bool no_writes = false, json = false;

  void add_options(CLI::App& command);
};

class SearchSession {
 public:
  // `command` is the key of the label that names the search. The arguments must outlive the session.
  SearchSession(const LabArguments& arguments, std::string command)
      : arguments_(arguments), command_(std::move(command)) {}

  // Reads the cluster file and the options, without contacting the cluster. Fails with kInput.
  // With `only_services`, the subject is never a system.
  Status prepare(bool only_services = false);
  // Obtains consent to `intent`, and starts the lab. `options` are those of this command that belong to the setup of
  // its trials.
  Status start(const std::string& intent, RunSetup options = {});
  // Loads the recorded trials that belong to the newest one, instead of start().
  Status load_recorded();
  // Removes the testbed, writes the web page, and prints the text or the JSON. `ended` is the result of the search.
  Status finish(const Status& ended, const std::string& text, nlohmann::json document);

  [[nodiscard]] explore::Lab& lab() { return *lab_; }  // only after start()
  [[nodiscard]] const explore::RecordedSearch& search() const { return lab_ ? lab_->search() : recorded_; }
  [[nodiscard]] explore::Subject& subject() { return subject_; }
  [[nodiscard]] const Cluster& cluster() const { return cluster_; }
  [[nodiscard]] std::string folder() const;  // of the result files
  [[nodiscard]] std::FILE* out() const { return arguments_.json ? stderr : stdout; }

 private:
  void print_progress(const explore::TrialRecord& record) const;

  const LabArguments& arguments_;
  const std::string command_;
  const MonoTime began_ = mono_now();
  Cluster cluster_;
  explore::Subject subject_;
  RunOptions options_;
  std::unique_ptr<ClusterTarget> target_;
  std::optional<Store> store_;
  std::optional<Campaign> campaign_;
  std::optional<explore::ClusterLab> lab_;
  explore::RecordedSearch recorded_;  // from load_recorded()
};

}  // namespace zq
