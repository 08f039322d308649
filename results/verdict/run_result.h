// What the judge found in a run, whatever the experiment expects. It is stored with the verdict, so that no report can
// disagree with that verdict, even after the rules have changed.
#pragma once

#include "results/verdict/invariants/invariants.h"
#include "results/verdict/proofs/proofs.h"
#include "results/verdict/scope/scope.h"
#include "results/verdict/services/objective.h"
#include "results/verdict/workloads/readiness.h"

namespace zq {

// results/store/stored_result.cpp lists the members of all these structs, and stores enumerators by their names.
struct RunResult {
  std::vector<FaultProof> proofs = {};
  Invariants invariants = {};
  std::vector<ServiceResult> services = {};
  std::vector<AppResult> apps = {};
  ScopeResult scope = {};
};

// Returns the stages, which are the same for all its services and workloads.
[[nodiscard]] std::vector<ServiceStage> stages_of_run(const RunResult& result);

// Returns whether evaluate_run() needs the series of this signal in RecordedRun::series.
[[nodiscard]] bool is_used_by_result(const std::string& signal);

// Computes the result by today's rules, without side effects. Only the judge and RecordedRun::load() may call it or its
// parts; all others read RecordedRun::result.
[[nodiscard]] RunResult evaluate_run(const RecordedRun& recorded);

}  // namespace zq
