// Decides whether a workload kept enough ready instances, from what its scheduler reported. Its requests are judged as
// those of any service. A run in progress and the verdict use the same function, which has no side effects.
// docs/kubernetes.md explains the rules.
#pragma once

#include "experiments/format/expression/signal.h"
#include "results/records/planned_app.h"
#include "results/verdict/services/objective.h"

namespace zq {

// Ordered from the best to the worst.
enum class AppOutcome {
  kMet,
  // These are inconclusive.
  kNotObserved,    // no scheduler outside the lost nodes reported on it
  kNotDue,         // the stage ended while instances were missing, but before their deadline
  kClosed,         // it got no requests, although clients in pods could have sent them
  kUnsettled,      // surviving instances restarted or failed probes, which may or may not end in an outage
  kStaleEndpoint,  // one of PlannedApp::stale_balancers led to a lost instance
  kNoMajority,     // it may be a quorum and lost its majority, and no real request shows whether it still served
  kBrokenBefore,   // before the fault, it had no ready instance or failed requests
  // These fail.
  kNotReplaced,  // lost instances had no ready replacement in time
  kNotRestored,  // after the heal, fewer were ready than before the fault
  kRestarted,    // instances on surviving nodes restarted after the time to recover
  kDown,         // it lacked the ready instances that it needs after the time to recover
};
[[nodiscard]] constexpr bool is_failure(AppOutcome outcome) { return outcome >= AppOutcome::kNotReplaced; }

// A job that one of a workload's instances must do: to be an endpoint of a Service, or to hold a Lease.
struct AppDuty {
  std::string name = {};  // empty: just to be ready
  bool is_lease = false;

  auto operator<=>(const AppDuty&) const = default;
  // Returns "Service db-primary" or "Lease manager".
  [[nodiscard]] std::string title() const { return (is_lease ? "Lease " : "Service ") + name; }
};

struct DutyStage {
  Nanos outage{};
  bool is_down = false;     // after the time to recover
  bool is_vacated = false;  // its instance was promoted to a duty of the lost ones, which is no failure
};

// The counts leave out the instances on the nodes in `stage.lost`, which the scheduler calls ready for a while.
struct AppStage {
  ServiceStage stage;
  AppOutcome outcome = AppOutcome::kNotObserved;
  Nanos outage{};                          // the total time without the ready instances that it needs
  Nanos unobserved{};                      // the total time without data
  std::optional<MonoTime> missed_at = {};  // of a failure
  unsigned before = 0, lost = 0;           // ready instances before the first fault: all, and those on lost nodes
  // At `missed_at`, or else at the last observation.
  unsigned ready = 0, wanted = 0;
  unsigned waiting = 0;             // instances that cannot be placed
  bool is_blocked = false;          // the scheduler rejects new instances, so they are not even queued
  std::string empty_balancer = {};  // a Service that had no ready endpoint, although instances were ready
  unsigned restarts = 0;            // in the whole stage
  bool has_balancer = false;        // instances were endpoints of a Service before the fault
  std::string stale_balancer = {};  // that of kStaleEndpoint
  bool is_bridged = false;          // a late part of `unobserved` is excused, as the same instances outlasted it
  std::string empty_lease = {};     // like `empty_balancer`
  unsigned starting = 0;            // instances within their startup probe, like `waiting`
  std::map<AppDuty, DutyStage> duties = {};  // those that it had before the fault
};

struct AppResult {
  PlannedApp app;
  std::vector<AppStage> stages;  // in order; the last is the one after the heal, if the run got there
};

// Returns the signals that judge_app_stage() reads.
[[nodiscard]] const std::set<std::string>& readiness_signals();

// `start` is T. `stage.lost` must have all lost nodes, not only those with clients.
[[nodiscard]] AppStage judge_app_stage(const PlannedApp& app, const ServiceStage& stage, MonoTime start,
                                       std::span<const Series> series);

// Returns whether a run must go on observing the stage after the heal, which lasts until now: the workload's instances
// may still return in time, or have returned so recently that they could yet do harm.
[[nodiscard]] bool needs_longer_after_heal(const PlannedApp& app, const ServiceStage& stage, MonoTime start,
                                           std::span<const Series> series);

}  // namespace zq
