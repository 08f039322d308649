// Computes the provisional status of each expectation from the data that a run has recorded so far.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "controller/cli/live/runs.h"
#include "controller/run/judging.h"
#include "experiments/format/experiment/deviations.h"
#include "results/store/store.h"

namespace zq {

// Not thread-safe. Use it from a thread other than the one that drives the run.
class LiveStandings {
 public:
  // `db` is the results file that the runs write to.
  LiveStandings(std::string db, std::vector<Deviation> deviations);

  // Returns one status for each expectation, or none before the first phase and the first successful evaluation. The
  // result is cached for a while to leave the CPU to the run.
  const std::vector<Standing>& of(const LiveMoment& moment);

 private:
  struct CachedStandings {
    std::vector<Standing> standings;
    MonoTime again_at{};
  };

  const std::string db_;
  const std::vector<Deviation> deviations_;
  std::optional<Store> store_;
  std::map<RunId, CachedStandings> judged_;
};

}  // namespace zq
