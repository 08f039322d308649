// Many runs of one command: which repetitions are still to be made, where it stands, and what came
// out.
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

// The runs that the store holds of exactly this, in order of time and at most the newest so many: the same experiment
// and cluster text and all of these labels. Only what says something counts.
Result<std::vector<RunRecord>> runs_done(const Store& store, const Experiment& experiment,
                                         const Cluster& cluster,
                                         const std::map<std::string, std::string>& labels,
                                         std::size_t most);

// kInput unless each word of --select means one of `chosen`, and there is one: a pipeline that tries nothing of what it
// asks for must not be green. The message says what `clusters` lack for those in `unfit`.
Status check_all_selected_run(const std::vector<std::string>& words,
                              const std::vector<std::string>& clusters,
                              const std::vector<const Experiment*>& chosen,
                              const std::vector<CatalogueEntry>& unfit);

class RunSeries {
 public:
  // `planned` runs of this command in all.
  explicit RunSeries(std::size_t planned) : planned_(planned) {}

  // The next one begins: "3 of 17"; empty for a single run.
  std::string begin();
  void add(const Experiment& experiment, const Cluster& cluster, RunVerdict verdict, Nanos took);
  // One that has begun does not fit its cluster after all.
  void leave_out(const Experiment& experiment, const Cluster& cluster);

  // kInput when all were left out: a pipeline that tries nothing must not be green.
  [[nodiscard]] Status check_tried() const;
  // Cluster x experiment x verdicts x time, in the order of the first runs; what all took together;
  // how many were not run, and what was left out. Empty for a single run.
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
