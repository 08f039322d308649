// Runs the trials of `explore` and `limits` on a testbed or a real cluster, and prints a line for each.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "controller/cli/testbed_arguments.h"
#include "controller/explore/lab.h"
#include "controller/explore/subject.h"
#include "controller/run/runner.h"

namespace zq {

// The options that both commands have.
struct LabArguments {
  std::string cluster, testbed_name, system, name, out, longest_fault;
  std::string db = default_db(), timeout = "1s";
  TestbedArguments testbed;
  std::vector<std::string> labels, guards, steady;
  bool quorum_loss = false, json = false;

  void add_options(CLI::App& command);
};

class ClusterLab final : public explore::Lab {
 public:
  // `command` is the key of the label that names the search. The arguments must outlive the lab.
  ClusterLab(const LabArguments& arguments, std::string command)
      : arguments_(arguments), command_(std::move(command)) {}

  // Reads the cluster file and the options, without contacting the cluster. Fails with kInput.
  Status prepare();
  // Creates the testbed if requested, surveys the cluster, and loads the recorded trials of this search that had the
  // same cluster file, settings, versions and `variant`.
  Status start(const std::string& variant = "");
  // Loads the recorded trials that belong to the newest one, instead of start().
  Status load_recorded();
  // Removes the testbed, writes the web page, and prints the text or the JSON. `ended` is the result of the search.
  Status finish(const Status& ended, const std::string& text, nlohmann::json document);

  Status run(const explore::TrialKey& key, const std::string& file, bool brisk) override;
  [[nodiscard]] Status check(const std::string& file) const override;
  [[nodiscard]] std::span<const explore::TrialRecord> records() const override { return records_; }
  [[nodiscard]] MonoTime now() const override { return mono_now(); }

  [[nodiscard]] explore::Subject& subject() { return subject_; }
  [[nodiscard]] const Cluster& cluster() const { return cluster_; }
  // A cluster file with the address of any agent may reach machines outside of its testbed.
  [[nodiscard]] bool is_real() const;
  [[nodiscard]] std::string folder() const;  // of the result files
  [[nodiscard]] std::FILE* out() const { return arguments_.json ? stderr : stdout; }

 private:
  Result<RunOutcome> run_file(const explore::TrialKey& key, const std::string& file, bool brisk);
  Status read_survey(RunId run);
  Status read_records();
  void print_progress() const;
  // Fails if the search must not go on after the last trial. It replaces a damaged testbed that it has created.
  Status check_cluster();

  const LabArguments& arguments_;
  const std::string command_;
  const MonoTime began_ = mono_now();
  Cluster cluster_;
  explore::Subject subject_;
  RunOptions options_;
  OwnedTestbed testbed_;
  std::optional<Store> store_;
  std::map<std::string, std::string> versions_;
  std::vector<explore::TrialRecord> records_;
  std::size_t unusable_in_a_row_ = 0;
};

}  // namespace zq
