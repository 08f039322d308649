// Decides whether a service met its objective, from the requests of its clients. A run in progress and the verdict use
// the same functions, which have no side effects. `requests` may be in any order, and include other services and times.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "results/records/recorded_plan.h"
#include "results/records/requests.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// How long to measure after the recovery time. At the default rate, two zones send 600 requests in it.
inline constexpr Nanos kTimeToMeasure = std::chrono::seconds(30);

// A time in which the same faults are in force. The time to recover counts from its start.
struct ServiceStage {
  MonoTime from, until;
  bool has_fault = false;
  std::set<std::string> lost = {};  // see RecordedFault::lost
};

enum class ObjectiveOutcome {
  kMet,
  kMissed,
  // The others are inconclusive.
  kStillFailing,    // the stage ended during an outage, before the recovery time was over
  kTooFewRequests,  // a longer stage could have decided it
  kNotObserved,     // no client counts, or one that counts has gaps or too many unknown requests
};

// The numbers are those of the clients that count.
struct StageResult {
  ServiceStage stage;
  ObjectiveOutcome outcome = ObjectiveOutcome::kNotObserved;
  std::uint64_t requests = 0, failed = 0;  // of the whole stage, with a known outcome
  std::uint64_t unknown = 0;
  std::optional<Nanos> recovered_after = {};  // 0 = there was no outage; empty = it did not recover
  std::optional<Nanos> p99 = {};              // of the successes since the recovery
};

struct ServiceResult {
  PlannedService service;
  std::vector<StageResult> stages;  // in order; the last is the one after the heal, if the run got there
};

// Divides the time from `start`, which is T, to `end`. No fault lasts beyond `healed`, whatever was planned. Of the
// faults, it reads only the times and `lost`.
[[nodiscard]] std::vector<ServiceStage> service_stages(std::span<const RecordedFault> faults, MonoTime start,
                                                       MonoTime healed, MonoTime end);

[[nodiscard]] StageResult judge_stage(const PlannedService& service, const ServiceStage& stage,
                                      std::span<const RequestInterval> requests);

// Judges a time before the faults, in which all clients count and there is no time to recover.
[[nodiscard]] StageResult judge_baseline(const PlannedService& service, MonoTime from, MonoTime until,
                                         std::span<const RequestInterval> requests);

// Returns whether judge_stage() will say kMissed, however the requests after `now` end, and wherever between `now` and
// its planned end the stage ends.
[[nodiscard]] bool is_certain_to_miss(const PlannedService& service, const ServiceStage& stage, MonoTime now,
                                      std::span<const RequestInterval> requests);

// Judges every stage of every service in the run's plan. It needs no series.
[[nodiscard]] std::vector<ServiceResult> judge_services(const RecordedRun& recorded);

}  // namespace zq
