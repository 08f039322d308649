#include "results/verdict/run_result.h"

#include "agent/base/list.h"
#include "results/verdict/expectations/rescheduling.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {

bool is_used_by_result(const std::string& signal) {
  return is_used_by_invariants(signal) || readiness_signals().contains(signal) || contains(kLaunchSignals, signal);
}

RunResult evaluate_run(const RecordedRun& recorded) {
  RunResult result;
  result.proofs = prove_faults(recorded);
  result.invariants = check_invariants(recorded, result.proofs);
  result.services = judge_services(recorded);
  result.apps = judge_apps(recorded);
  result.scope = judge_scope(recorded);
  return result;
}

std::vector<ServiceStage> stages_of_run(const RunResult& result) {
  std::vector<ServiceStage> stages;
  if (!result.services.empty()) {
    for (const StageResult& judged : result.services.front().stages) stages.push_back(judged.stage);
  } else if (!result.apps.empty()) {
    for (const AppStage& judged : result.apps.front().stages) stages.push_back(judged.stage);
  }
  return stages;
}

}  // namespace zq
