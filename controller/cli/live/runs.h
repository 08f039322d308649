// Snapshots of the runs in progress, shared between the runs and /metrics.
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
  std::string phase;
  MonoTime phase_from{};
  Nanos phase_planned{};
  std::size_t faults = 0;  // planned for the phase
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
  void step(const std::string& text) override { next_.step(text); }
  void planned(const Plan& plan) override { next_.planned(plan); }
  void phase(const std::string& name, Nanos planned) override;
  void tick(const std::string& phase, Nanos elapsed, Nanos planned, const std::vector<Series>& series) override;
  void trouble(const std::string& text) override { next_.trouble(text); }

  void over(const RunOutcome& outcome);

 private:
  void show();

  LiveRuns& runs_;
  RunListener& next_;
  LiveMoment now_;
  MonoTime copied_at_{};  // when the signal values were last copied for display
};

}  // namespace zq
