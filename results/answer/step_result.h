// What one run contributes to the answer of `zonequake survive`.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "experiments/format/experiment/survive_spec.h"
#include "results/store/run_verdict.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// By service, the user's reason for accepting its failure in a step.
using Acceptances = std::map<std::string, std::string>;

// results/answer/stored_answer.cpp lists its members.
struct StepResult : ZoneCase {
  std::int64_t id = 0;  // of its run; 0 if there was none, or if the results file no longer has it
  RunVerdict verdict = RunVerdict::kInconclusive;
  std::int64_t started_wall_ns = 0;  // identifies the run in every results file; 0 if it was not run
  std::string why_not = {};          // why an optional step was left out; a pass does not need it
  bool is_unfit = false;             // the cluster's timeouts rule the fault out
  Acceptances accepts = {};
  std::string accepted = {};  // the user's reason, if all that has not passed is accepted

  std::set<std::string> failed = {};               // the workloads and restarts that failed, and the services of none
  std::set<std::string> with_wrong_writes = {};    // the services whose writes failed the run
  std::set<std::string> with_missing_writes = {};  // those of them that said that a write is not there
  std::set<std::string> restarted = {};            // the instances
  std::set<std::string> not_restarted = {};        // those that did not serve again
  std::set<std::string> not_whole = {};            // the nodes with lasting damage
  std::set<std::string> undeclared = {};           // the addresses that need a declaration

  Nanos fault_lasted = {};
  std::set<std::string> nodes = {};  // those that the fault took away or slowed down
  bool spared_nodes = false;         // some nodes of the cluster are never lost
  // The nodes that led each system when the fault began, and at the end of the run.
  std::multimap<std::string, std::string> leaders = {}, last_leaders = {};
  bool needs_longer = false;             // it has passed, but a survivor still needed the lost zone
  std::string waiting = {};              // a sentence about a program that did nothing but wait for it; may be empty
  bool hit_used_program = false;         // see has_hit_used_program()
  std::set<std::string> balancers = {};  // see find_balancers()
  bool lacks_writes = false;             // its failover could harm only writes, and the requests made none
  // These are for the loss of single messages.
  std::size_t cuts = 0, skipped_cuts = 0;                              // see MessageCut::Outcome
  std::vector<std::pair<std::string, std::string>> harmful_cuts = {};  // each as a sentence, and as the value of --cut

  // The run must have the series that shows_roles() accepts. No service can accept wrong writes.
  [[nodiscard]] static StepResult of(const ZoneCase& step, const RecordedRun& recorded, Acceptances accepts = {});

  [[nodiscard]] bool was_run() const { return started_wall_ns != 0; }
  // Returns the systems whose leader the fault hit.
  [[nodiscard]] std::vector<std::string> leaders_hit() const;
};

}  // namespace zq
