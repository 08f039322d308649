// Collects what the report of one run adds to the answer of `zonequake survive`.
#pragma once

#include "results/answer/survive_answer.h"
#include "results/report/run_report.h"
#include "results/report/services/app_summary.h"
#include "results/report/services/service_summary.h"
#include "results/report/services/verdict_scope.h"
#include "results/traffic/risks.h"

namespace zq {

// A step with what the report of its run says.
struct SurvivalRun : StepResult {
  std::vector<ServiceSummary> services = {};
  std::vector<AppSummary> apps = {};
  std::vector<std::string> notes = {};  // why it did not pass, and all that qualifies its verdict
  std::string proof = {};               // see ReportModel::fault_summary()
  std::vector<ExplainedFailure> diagnoses = {};
  std::vector<Risk> risks = {};
  VerdictScope scope = {};
  std::vector<RecoveryForecast> forecasts = {};

  [[nodiscard]] static SurvivalRun of(const StepResult& step, const RunReport& report);
};

}  // namespace zq
