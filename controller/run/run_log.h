// Collects a run's events, findings and store rows. Both classes pass them to the Recorder and never wait for the disk.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "controller/run/runner.h"
#include "controller/run/signals/recorder.h"
#include "controller/verify/path_matrix.h"
#include "results/records/digest.h"
#include "results/verdict/expectations/judge.h"

namespace zq {

// The events, findings and measured paths of a run. Phases can only append to it.
class RunLog {
 public:
  // Details of an early end that a game day acts on; see RunOutcome.
  struct Obstacle {
    std::string guard = {};
    Nanos not_allowed{};
  };

  RunLog(const Clock& clock, Recorder& recorder, RunListener& listener, const Cluster& cluster)
      : clock_(clock), recorder_(recorder), listener_(listener), digest_(cluster.nodes) {}

  // Records an event. `node` is the node that it concerns, or empty.
  void event(EventKind kind, const std::string& text, const std::string& node = {});
  // Like event(), and also shows the text as a step of the run's progress.
  void announce(EventKind kind, const std::string& text, const std::string& node = {});
  void add(RunFinding finding) { findings_.add(std::move(finding)); }
  void merge(Findings findings) { findings_.merge(std::move(findings)); }
  // Adds a finding that makes the run invalid, records it as an event and reports it to the listener.
  // In a large cluster the listener gets only the first few of each code; the verdict has all.
  void invalidate(RunFinding finding);
  // Adds findings and records about whether each path passed or dropped packets as planned.
  void add_paths(PathMeasurement measurement, const std::string& phase);
  // Adds findings and records that compare the requested impairments with the measured ones.
  void add_measurements(const std::vector<MeasurementRecord>& requested, const std::string& phase);

  // Makes the finding the run's end cause, and returns the error that the current phase has to return.
  [[nodiscard]] std::unexpected<Error> end_with(RunFinding finding);
  // If any findings make the run invalid, records them as the reasons why it ended and returns an error to end it.
  Status end_if_invalid();
  void blame(Obstacle obstacle) { obstacle_ = std::move(obstacle); }
  // Moves out the findings that ended the run, the end cause first. They are not among findings().
  [[nodiscard]] Findings take_end_causes() { return std::exchange(ended_by_, {}); }

  [[nodiscard]] const Findings& findings() const { return findings_; }
  [[nodiscard]] const std::vector<PathRecord>& paths() const { return paths_; }
  [[nodiscard]] const Obstacle& obstacle() const { return obstacle_; }
  [[nodiscard]] const Digest& digest() const { return digest_; }

 private:
  const Clock& clock_;
  Recorder& recorder_;
  RunListener& listener_;
  Digest digest_;
  std::map<FindingCode, std::size_t> invalidations_;
  Findings findings_, ended_by_;
  std::vector<PathRecord> paths_;
  Obstacle obstacle_;
};

// The store's rows of a run, its nodes and its phases.
class RunRecords {
 public:
  RunRecords(Recorder& recorder, RunRecord run) : recorder_(recorder), run_(std::move(run)) {}

  // Applies `change` to the run's row and stores it.
  void update(const auto& change) {
    change(run_);
    recorder_.update_run(run_);
  }
  // Raises the run's clock uncertainty to at least `least`. Calls are frequent, so only the next update() stores it.
  void widen_uncertainty(Nanos least);
  void put_nodes(std::vector<NodeRecord> nodes);
  // Records the start and end of a phase, or updates its end.
  void put_phase(const PlannedPhase& phase, MonoTime from, MonoTime until);

  [[nodiscard]] const RunRecord& run() const { return run_; }
  [[nodiscard]] const std::vector<NodeRecord>& nodes() const { return nodes_; }
  // Returns the actual start and end of each phase that has begun, on the controller's clock.
  [[nodiscard]] const std::vector<PhaseWindow>& phases() const { return phases_; }

 private:
  Recorder& recorder_;
  RunRecord run_;
  std::vector<NodeRecord> nodes_;
  std::vector<PhaseWindow> phases_;
};

}  // namespace zq
