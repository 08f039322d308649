// A run as the store has it: the input of its verdict and of its reports.
#pragma once

#include <limits>

#include "agent/base/operation.h"
#include "results/records/connections.h"
#include "results/records/cuts.h"
#include "results/records/failover.h"
#include "results/records/gate_records.h"
#include "results/records/instances.h"
#include "results/records/logs.h"
#include "results/records/recorded_plan.h"
#include "results/records/scope.h"
#include "results/records/suite.h"
#include "results/store/store.h"
#include "results/verdict/run_result.h"

namespace zq {

struct RecordedRun {
  // Loads a run, with the series of the signals that `is_needed` or is_used_by_result() accepts. Returns kNotFound if
  // it does not exist.
  static Result<RecordedRun> load(const Store& store, RunId run,
                                  const std::function<bool(const std::string&)>& is_needed);
  // Like load(), but leaves `result` empty, for the judge that is about to compute it.
  static Result<RecordedRun> load_without_result(const Store& store, RunId run,
                                                 const std::function<bool(const std::string&)>& is_needed);

  RunRecord run;
  RecordedPlan plan;
  std::vector<PhaseRecord> phases;
  std::vector<NodeRecord> nodes;
  std::vector<Check> verdicts;
  std::vector<FaultEvidenceRecord> evidence;
  std::vector<PathRecord> paths;
  std::vector<MeasurementRecord> measurements;
  std::vector<QueueRecord> queues;
  std::vector<ProcessRecord> processes;
  std::vector<EventRecord> events;
  std::vector<Operation> operations;
  std::vector<RequestInterval> requests;  // of all services, ordered by time
  std::vector<FailedRequest> failed_requests;
  std::vector<ServiceWrite> service_writes;  // of all services, ordered by time
  RecordedConnections connections;
  RecordedLogs logs;
  RecordedInstances instances;
  std::optional<ScopeFacts> scope;
  std::vector<FailoverRecord> failovers;
  std::vector<MessageCut> cuts;
  std::vector<SuiteRun> suite_runs;
  std::vector<Series> series;  // Only those of some signals; see load().
  // As stored with the verdict. load() computes it for a run that has none, because it is unfinished or from 0.3.
  RunResult result;
  // The result of missing_data(). That counts every sample, so load() leaves it to the callers that judge the run.
  std::vector<std::string> missing;
  // When the recording of an unfinished run ends. Its phases are truncated here, as later times are only planned.
  std::int64_t recorded_until_mono_ns = std::numeric_limits<std::int64_t>::max();

  // Returns the findings of the run itself, and then those that the judge has derived from `scope`.
  [[nodiscard]] Findings findings() const;
  // Returns the instant from which no fault was in force, as far as the run was recorded.
  [[nodiscard]] std::int64_t healed_mono_ns() const;
  // Returns the latest recorded end of a phase, or 0 if there is none.
  [[nodiscard]] std::int64_t end_of_phases_mono_ns() const;
  // Returns why one of the faults may not have been in force, or nothing if none is in doubt.
  [[nodiscard]] std::optional<std::string> doubt_about_faults() const;
};

}  // namespace zq
