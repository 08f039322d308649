// Decides whether a service met its objective, from the requests of its clients. A run in progress and the verdict use
// the same functions, which have no side effects. `requests` may be in any order, and include other services and times.
// docs/services.md explains the rules, and request_counts.h has the statistics.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "results/records/recorded_plan.h"
#include "results/records/requests.h"
#include "results/verdict/services/writes.h"

namespace zq {

// A time in which the same faults are in force. The time to recover counts from its start.
struct ServiceStage {
  MonoTime from, until;
  bool has_fault = false;
  std::set<std::string> lost = {};      // see RecordedFault::lost
  bool is_undisturbed = false;          // no fault has begun yet, so there is no time to recover
  std::set<std::string> degraded = {};  // see RecordedFault::degraded
  bool lacks_store = false;             // a store is failing over, so nothing has to work

  // Returns whether the requests of the node's client count.
  [[nodiscard]] bool counts(const std::string& node) const { return !lost.contains(node) && !degraded.contains(node); }
  // Returns whether the service has to serve in spite of a fault, unless the experiment expects an outage.
  [[nodiscard]] bool tests_survival() const { return has_fault && !lacks_store; }
};

enum class ObjectiveOutcome {
  kMet,
  kMissed,
  // The others are inconclusive.
  kStillFailing,    // the stage ended during an outage that had not yet missed the objective
  kTooFewRequests,  // a longer stage could have decided it
  kNotObserved,     // no client counts, or unknown requests could change the outcome
  kShortOfCpu,      // a miss that a starved testbed explains
  kSimilarPage,     // a miss only by responses with FailureCause::kSimilarPage
};

struct RequestCount {
  std::uint64_t requests = 0, failed = 0;

  RequestCount& operator+=(RequestCount more) { return *this = {requests + more.requests, failed + more.failed}; }
  [[nodiscard]] double failed_share() const {
    return requests == 0 ? 0 : static_cast<double>(failed) / static_cast<double>(requests);
  }
};

// The requests of one zone's clients on one kind of connection.
struct ClientGroup {
  std::string zone;  // empty = the controller
  bool kept = false;
  bool operator==(const ClientGroup&) const = default;
};

enum class ObjectiveMiss {
  kNone,
  kNoRecovery,
  kLate,
  kShare,  // too many requests failed after the time to recover, although no outage lasted until then
};

// The numbers are those of the clients that count.
struct StageResult {
  ServiceStage stage;
  ObjectiveOutcome outcome = ObjectiveOutcome::kNotObserved;
  std::uint64_t requests = 0, failed = 0;  // of the whole stage, with a known outcome
  std::uint64_t unknown = 0;
  std::optional<Nanos> recovered_after = {};  // 0 = there was no outage; empty = no lasting recovery was seen
  std::optional<Nanos> p99 = {};              // of the successes since the recovery
  ObjectiveMiss miss = ObjectiveMiss::kNone;
  // The requests that decided the outcome: those from this instant on.
  MonoTime judged_from = {};
  RequestCount judged = {};
  std::optional<MonoTime> missed_at = {};  // the end of the time to recover, or the start of the later outage
  std::vector<ClientGroup> failing = {};   // the groups that missed the objective, unless all did
  std::set<std::string> unobserved = {};   // the clients with unknown or unreported requests
  Nanos outage{};                          // the total length of the outages, also without a recovery
  std::size_t failing_sessions = 0, sessions = 0;
  Nanos hanging{};              // the longest time for which a connection was seen without a response
  RequestCount uncounted = {};  // the requests of the other clients

  // Returns whether the counts may say more about our measurement than about the service.
  [[nodiscard]] bool is_doubtful() const { return outcome >= ObjectiveOutcome::kNotObserved; }
};

struct ServiceResult {
  PlannedService service;
  std::vector<StageResult> stages;  // in order; the last is the one after the heal, if the run got there
  WriteResult writes = {};
};

// Returns how many requests must follow a recovery: 50, and more for an objective above 99 %.
[[nodiscard]] std::uint64_t requests_needed(const Objective& objective);

// Divides the time from `start`, which is T, to `end`. No fault lasts beyond `healed`, whatever was planned. Of the
// faults, it reads only the times, `kind`, `lost` and `degraded`. A loss of nodes that the next phase repeats is one
// fault.
[[nodiscard]] std::vector<ServiceStage> service_stages(std::span<const RecordedFault> faults, MonoTime start,
                                                       MonoTime healed, MonoTime end);

// Judges one stage by the requests of the clients that count.
[[nodiscard]] StageResult judge_stage(const PlannedService& service, const ServiceStage& stage,
                                      std::span<const RequestInterval> requests);

// Judges a time before the faults, in which all clients count and there is no time to recover.
[[nodiscard]] StageResult judge_baseline(const PlannedService& service, MonoTime from, MonoTime until,
                                         std::span<const RequestInterval> requests);

// Returns whether judge_stage() will say kMissed, however the requests after `now` end, and wherever between `now` and
// its planned end the stage ends.
[[nodiscard]] bool is_certain_to_miss(const PlannedService& service, const ServiceStage& stage, MonoTime now,
                                      std::span<const RequestInterval> requests);

// Returns whether a stage that ends at its `until` may be taken to pass however long it would go on: it has met the
// objective and lasted for `recover_within`, its last 300 requests and 10 s had no failure, and its latency does not
// rise. 300 successes show a share of 99 % with 95 % confidence; a stricter objective needs more.
[[nodiscard]] bool has_settled(const PlannedService& service, const ServiceStage& stage,
                               std::span<const RequestInterval> requests);

// Judges the stages of a run. Stages before the last may be too short to have enough requests each, as with staggered
// faults. Those without a failure are met if the stages with faults have enough together.
[[nodiscard]] ServiceResult judge_service(const PlannedService& service, std::span<const ServiceStage> stages,
                                          std::span<const RequestInterval> requests);

}  // namespace zq
