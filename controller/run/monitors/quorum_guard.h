// Applies the quorum rule (plan/safety/quorum.h) to the voters that a run observes, unless the run may take a quorum.
// docs/safety.md says when a voter counts as lost.
#pragma once

#include <map>
#include <string>

#include "controller/run/context.h"
#include "controller/run/signals/voter_reader.h"

namespace zq {

class Watch;

// Waits briefly until every fault of the plan leaves a majority of voters that serve. Otherwise it ends the run with
// kNotReady.
Status require_quorum(const RunContext& run, Watch& watch, const Plan& plan);

class QuorumGuard {
 public:
  // Both must outlive the guard. The plan may be replaced between two checks.
  QuorumGuard(const RunContext& run, const Plan& plan)
      : run_(run), plan_(plan), reader_(run.cluster, run.hub, /*waits=*/false) {}

  // Ends the run if the faults that are in force, or one that is about to start, leave no majority. `fault_at` is the
  // end of the baseline. It never blocks.
  Status check(MonoTime fault_at);

 private:
  // The time for which no majority has served under the faults. Instants count from the end of the baseline.
  struct Outage {
    Nanos total{}, checked_at{}, seen_at{};

    // Only service for longer than `settles` ends an outage, so that the pauses of a flapping fault do not.
    void note(Nanos now, bool is_down, Nanos settles);
  };

  const RunContext& run_;
  const Plan& plan_;
  VoterReader reader_;
  std::map<std::string, Outage> outages_;  // by system
};

}  // namespace zq
