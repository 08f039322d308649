// Checks and describes all steps of `zonequake survive` before the first, and collects its answer from their runs.
#pragma once

#include "controller/campaign/series.h"
#include "controller/run/live_reading.h"
#include "controller/survive/steps.h"
#include "results/report/services/survival.h"

namespace zq {

struct SurvivePlan {
  SurviveSpec spec;
  unsigned repeat = 1;
  bool compares = false;                // variants, which get no steps for leaders
  std::vector<SurviveStep> steps = {};  // indexed by SeriesEntry::position
};

// Returns the lines that a user consents to. It checks every step against the limits, so that none is refused after
// others have done harm. `reading` may be null. Fails like make_plan().
Result<std::string> describe_survive_plan(const SurvivePlan& plan, const Cluster& cluster, const LiveReading* reading);

// Returns a SeriesPlan::extra_run. While all runs have passed, it repeats the step that now has the leader of a system
// whose leader no fault has hit, once for each system. The arguments must outlive it.
[[nodiscard]] SeriesPlan::ChooseRun steps_for_leaders(const SurvivePlan& plan, const Store& store);

// Returns the answer so far. The series must have one side.
Result<Survival> read_survival(const SurvivePlan& plan, const RunSeries& series, const Store& store);

}  // namespace zq
