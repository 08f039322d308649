// Bookkeeping for a command with several runs: which are already recorded, the progress, and the summary.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/cli/catalogue.h"
#include "controller/run/runner.h"
#include "results/store/store.h"

namespace zq {

// Returns the recorded runs, newest first, that have identical experiment and cluster files and all of `labels`.
Result<std::vector<RunRecord>> runs_alike(const Store& store, const Experiment& experiment, const Cluster& cluster,
                                          const std::map<std::string, std::string>& labels);
// Returns the newest `most` of runs_alike() that `compare` would not exclude, oldest first.
Result<std::vector<RunRecord>> runs_done(const Store& store, const Experiment& experiment, const Cluster& cluster,
                                         const std::map<std::string, std::string>& labels, std::size_t most);

// Fails with kInput if `chosen` is empty or a --select value matches none of it, so that a CI job cannot pass without
// running what it selected. The message says why the matching experiments in `unfit` cannot run on `clusters`.
Status check_all_selected_run(const std::vector<std::string>& selection, const std::vector<std::string>& clusters,
                              const std::vector<const Experiment*>& chosen, const std::vector<CatalogueEntry>& unfit);

class RunSeries {
 public:
  // `planned` is the total number of runs of the command.
  explicit RunSeries(std::size_t planned) : planned_(planned) {}

  // Counts a run as started and returns its position ("3 of 17"), or "" if there is only one run.
  std::string begin();
  void add(const Experiment& experiment, const Cluster& cluster, RunVerdict verdict, Nanos took);
  // Removes a started run from the command's list because its experiment cannot run on the cluster after all.
  void leave_out(const Experiment& experiment, const Cluster& cluster);

  // Fails with kInput if every run was skipped, so that a CI job cannot pass without running anything.
  [[nodiscard]] Status check_tried() const;
  // Returns a table of verdicts and durations by cluster and experiment, followed by the total time and the runs that
  // were skipped or not run. Returns "" if there is only one run.
  [[nodiscard]] std::string summary(Nanos elapsed, std::size_t width, bool color) const;

 private:
  struct Row {
    std::string cluster, name;
    std::map<RunVerdict, std::size_t> verdicts;
    Nanos took{};
  };
  std::size_t planned_;
  std::size_t begun_ = 0;
  std::size_t done_ = 0;
  std::vector<Row> rows_;
  std::vector<std::string> left_out_;
};

}  // namespace zq
