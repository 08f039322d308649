// Turns the stages of a run's workloads into checks.
//
// This folder decides whether each workload kept enough ready pods.
#pragma once

#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/readiness.h"

namespace zq {

// Judges every stage of every workload in the run's plan. It needs the series of readiness_signals().
[[nodiscard]] std::vector<AppResult> judge_apps(const RecordedRun& recorded);

// Returns the worst of the stages with a fault, or of those without; null if there is none.
[[nodiscard]] const AppStage* worst_app_stage(const AppResult& result, bool has_fault);

// Returns a sentence without a period, such as "no pod was ready for 75 s; its only ready pod was on a lost node".
[[nodiscard]] std::string explain_app_stage(const PlannedApp& app, const AppStage& result);

// Returns the stable name that JSON has, such as "not-replaced".
[[nodiscard]] std::string_view to_string(AppOutcome outcome);

// Returns whether the check is of the workload or of its services. Lost writes are not: another workload may store
// them.
[[nodiscard]] bool is_about_workload(const Check& check, const PlannedApp& app);

// Returns both checks of each workload; `measured` is the outage in seconds. The first is left out if the run has no
// fault or expects an outage, and if only the workload's requests were observed.
[[nodiscard]] std::vector<Check> check_workloads(const RecordedRun& recorded, std::span<const AppResult> results);

}  // namespace zq
