// Checks and describes all steps of `zonequake survive` before the first, and collects its answer from their runs.
#pragma once

#include "controller/campaign/series.h"
#include "controller/run/live_reading.h"
#include "controller/survive/steps.h"
#include "results/answer/survive_answer.h"

namespace zq {

struct SurvivePlan {
  SurviveSpec spec;
  unsigned repeat = 1;
  bool compares = false;                // variants, which get no steps for leaders
  std::vector<SurviveStep> steps = {};  // indexed by SeriesEntry::position
  // They were written for these. A target's own cluster changes while a run on another thread starts.
  Cluster cluster = {};
  StepFacts facts = {};
  // check_survive_plan() sets these.
  bool takes_nodes = false;  // all steps do, until the heal
  Nanos longest{};           // of all runs in turn, if none ends early
};

// Checks every step against the limits, so that none is refused after others have done harm, and sets `why_not` of the
// optional ones that are. Returns the lines that a user consents to. `reading` may be null. Fails like make_plan().
Result<std::string> check_survive_plan(SurvivePlan& plan, const Cluster& cluster, const LiveReading* reading);

// Returns "33 runs, 3 at a time: up to 25 min, plus starts and repeats." for a checked plan.
[[nodiscard]] std::string describe_longest_time(const SurvivePlan& plan, std::size_t at_once);

// Returns a SeriesPlan::before_run. It gives a step that is timed by the failover the time that `isolate` has measured
// in its place: until a leader changed, or else until the clients' outage ended. The arguments must outlive it.
[[nodiscard]] SeriesPlan::BeforeRun timing_by_failover(SurvivePlan& plan, const Store& store);

// Returns the entry of a step for side 0. The steps of one fault are a group, so that no other fault has moved a leader
// out of their way. They spread over testbeds, which may elect different leaders, only if the cluster seems to have
// none.
[[nodiscard]] SeriesEntry entry_of_step(const SurvivePlan& plan, std::size_t position, RunRequest request);

// Returns the position of a step to repeat with its `longer` experiment: all runs of `isolate` have passed, but in this
// one a survivor still needed the lost zone.
[[nodiscard]] std::optional<std::size_t> step_to_prolong(const SurvivePlan& plan, const SurviveAnswer& answer);

// Returns a SeriesPlan::extra_runs, for faults whose runs have all passed, and prints its reasons. It repeats:
// - all steps of a fault that was spread over testbeds although there are observed_stores();
// - step_to_prolong();
// - once for each system whose leader no step has hit, the step that now has that leader.
// The arguments must outlive it.
[[nodiscard]] SeriesPlan::ChooseRuns further_steps(SurvivePlan& plan, const Store& store, PrintLine print);

// Adds a run of the step, with the reasons for which the cluster's services accept its failure.
Status add_step_run(const Cluster& cluster, const ZoneCase& step, const Store& store, RunId run, SurviveAnswer& answer);

// Adds what the cluster has, and what the answer's steps leave out. Fails like load_zone_faults().
Status complete_answer(const Cluster& cluster, SurviveAnswer& answer);
// Returns the answer so far for one side of the series.
Result<SurviveAnswer> read_answer(const SurvivePlan& plan, const RunSeries& series, const Store& store,
                                  std::size_t side = 0);

}  // namespace zq
