// The answer of `zonequake survive`: what was asked, and the result of each step. Its verdict is decided here, and it
// is stored with its runs. Reports only put it into words.
//
// This folder has that overall result, and its table in the results database.
#pragma once

#include <optional>

#include "agent/base/error.h"
#include "results/answer/fix_trial.h"
#include "results/answer/step_result.h"

namespace zq {

// See PlannedApp.
struct TestedWorkload {
  std::string name;
  std::vector<std::string> services = {};
  bool is_shared = false, has_own_requests = false;
};

// Why an answer is no pass, although each of its runs has passed.
enum class AnswerDoubt {
  kSparedEntry,    // see SurviveAnswer::entries_to_lose()
  kNothingHit,     // no step has hit a program that the requests use
  kOnlyProbes,     // no workload has got a real request, and the user has not accepted that
  kProgramWaited,  // see SurviveAnswer::steps_with_waiting()
  kNoWrites,       // see StepResult::lacks_writes, which holds for all steps
};

// results/answer/stored_answer.cpp lists its members.
struct SurviveAnswer {
  SurviveSpec spec = {};
  std::string cluster = {};
  std::vector<std::string> services = {};
  std::vector<TestedWorkload> workloads = {};
  std::vector<StepResult> steps = {};  // in the order of the plan; one for each run, and for each missing run
  std::string ended = {};              // the error that ended the command early
  std::optional<ErrorCode> ended_by = {};
  std::string cluster_file = {};          // empty if the cluster has none
  std::vector<std::string> zones = {};    // those in which an address can be placed
  std::vector<std::string> skipped = {};  // the places that have no step
  std::vector<std::string> untried = {};  // the built-in faults that were not chosen
  // The applications with several instances of which none was restarted, if any other was.
  std::vector<std::string> never_restarted = {};
  std::map<std::string, std::string> not_judged = {};  // these three are those of Cluster
  std::set<std::string> placed = {}, spared_entries = {};
  std::vector<FixTrial> fixes = {};  // in their order; they change no verdict

  // Appends StepResult::of(), and takes the workloads from the first run with a fault.
  void add_step(const ZoneCase& step, const RecordedRun& recorded, Acceptances accepts = {});

  // One failure answers the question. A pass needs every planned run, and no doubt.
  [[nodiscard]] RunVerdict verdict() const;
  // Returns none unless all runs have passed.
  [[nodiscard]] std::vector<AnswerDoubt> doubts() const;
  // Returns whether each planned run has passed.
  [[nodiscard]] bool have_all_passed() const;
  // Returns whether it has failed, but each run has either passed or is accepted.
  [[nodiscard]] bool is_accepted() const;

  // Returns null if the run is not one of its steps.
  [[nodiscard]] const StepResult* step_of(std::int64_t run) const;
  [[nodiscard]] std::vector<std::string> faults() const;
  // Returns the spared entry points that no run has shown to be balancers.
  [[nodiscard]] std::set<std::string> entries_to_lose() const;
  // Returns the last runs of `isolate` in each place and with each failover, if a program did nothing but wait in them.
  [[nodiscard]] std::vector<const StepResult*> steps_with_waiting() const;
  // Returns the services that no workload answers for.
  [[nodiscard]] std::vector<std::string> services_without_workload() const;
  // Returns the user's own workloads that got no real request, but only probes.
  [[nodiscard]] std::vector<std::string> only_probed() const;
  // Returns whether any service or workload got more than probes.
  [[nodiscard]] bool has_real_requests() const;
  // Returns StepResult::restarted of all steps.
  [[nodiscard]] std::set<std::string> restarted() const;
  // Returns the systems that had a leader, each with the faults that never hit it, if there are any.
  [[nodiscard]] std::map<std::string, std::vector<std::string>> leaders_never_lost() const;
};

}  // namespace zq
