// Turns the stages of a run's services into checks.
//
// This folder decides whether each service met its objective, kept its writes and fully recovered.
#pragma once

#include "results/records/check.h"
#include "results/verdict/services/objective.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// Judges every stage of every service in the run's plan. Of the series, it needs only kCpuWait.
[[nodiscard]] std::vector<ServiceResult> judge_services(const RecordedRun& recorded);

// Returns the checks "NAME.during-fault" and "NAME.after-heal" of each service, each from its worst stage. The first
// is left out if the run has no fault, or expects an outage. A service that checks its writes, or whose
// program has seen wrong data, also gets "NAME.writes". `is_zone_test` adds the rules of `survive`.
[[nodiscard]] std::vector<Check> check_services(const RecordedRun& recorded, std::span<const ServiceResult> results,
                                                bool is_zone_test);

// Returns whether a stage's outcome does not count, because the experiment expects an outage.
[[nodiscard]] bool is_expected_outage(const RecordedPlan& plan, const ServiceResult& service,
                                      const StageResult& result);

// Orders results from the best to the worst: met by their recovery time, undecided, missed.
[[nodiscard]] std::pair<int, Nanos> stage_severity(const StageResult& result);

}  // namespace zq
