// Snapshots of the runs in progress, shared between the runs and /metrics or the live screen.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "controller/run/runner.h"

namespace zq {

// A snapshot of a run. It is immutable once published.
struct LiveMoment {
  RunId run = 0;
  const Experiment* experiment = nullptr;  // outlives the command's runs
  std::string cluster;
  std::string step;  // current activity between phases
  std::string phase;
  MonoTime phase_from{};
  Nanos phase_planned{};
  std::vector<std::string> faults;    // planned for the phase
  std::vector<std::string> troubles;  // newest last
  MonoTime at{};
  std::vector<Series> series;         // signal values at time `at`
  std::optional<RunOutcome> outcome;  // set once the run has ended
};

// Holds the latest snapshot of each run. Thread-safe.
class LiveRuns {
 public:
  using Moment = std::shared_ptr<const LiveMoment>;

  // Replaces the run's snapshot without blocking. Returns false, and does nothing, if another thread holds the lock.
  bool show(const Moment& moment);
  // Stores the final snapshot of a run. May block.
  void end(const Moment& moment);
  [[nodiscard]] std::vector<Moment> snapshots() const;  // ordered by run number

 private:
  mutable Mutex mutex_;
  std::map<RunId, Moment> moments_ ZQ_GUARDED_BY(mutex_);
};

// Publishes snapshots of a run to LiveRuns, and forwards every call to the next listener.
class LiveListener final : public RunListener {
 public:
  // All arguments must outlive this object.
  LiveListener(LiveRuns& runs, const Experiment& experiment, const Cluster& cluster, RunListener& next);

  void run_started(RunId run) override;
  void step(const std::string& text) override;
  void planned(const Plan& plan) override;
  void phase(const std::string& name, Nanos planned) override;
  void tick(const std::string& phase, Nanos elapsed, Nanos planned, const std::vector<Series>& series) override;
  void trouble(const std::string& text) override;

  void over(const RunOutcome& outcome);

 private:
  void show();
  // Describes each active fault as "KIND: SELECTOR in ZONES", with " | " between the node selectors of its sides.
  [[nodiscard]] std::vector<std::string> faults() const;
  // Returns the selector's text with the zones of its nodes. `phase` is the phase that injects the fault.
  [[nodiscard]] std::string with_zones(const Selector& side, const std::string& phase) const;

  LiveRuns& runs_;
  const Cluster& cluster_;
  RunListener& next_;
  std::vector<PlannedPhase> phases_;           // empty until the run has been planned
  std::map<std::string, NodeSet> selections_;  // from the latest plan
  LiveMoment now_;
  MonoTime copied_at_{};  // when the signal values were last copied for display
};

}  // namespace zq
