// Applies the quorum rule (plan/safety/quorum.h) to the voters that a run observes, unless the run may take a quorum.
// docs/explanation/quorum.md says when a voter counts as lost.
#pragma once

#include <map>
#include <string>

#include "controller/run/context.h"
#include "controller/run/signals/voter_reader.h"

namespace zq {

class Watch;

// Waits briefly until every fault of the plan leaves a majority of voters that serve. Otherwise it ends the run with
// kQuorumNotSeen.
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
  const RunContext& run_;
  const Plan& plan_;
  VoterReader reader_;
  // By system: when a majority last served, or no fault was in force. It counts from the end of the baseline.
  std::map<std::string, Nanos> unharmed_at_;
};

}  // namespace zq
