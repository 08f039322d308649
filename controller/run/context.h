// The inputs of a run, which all phases share and none changes. A phase returns what it has found, or adds it to `log`
// and `records`.
#pragma once

#include <stop_token>
#include <string>

#include "agent/os/thread.h"
#include "controller/fleet/fleet.h"
#include "controller/run/run_log.h"
#include "controller/run/signals/signal_hub.h"

namespace zq {

// Returns the nodes and zones that each [select] name stands for in each phase, for evaluating conditions.
[[nodiscard]] JudgeContext selections_of(const Cluster& cluster, const Plan& plan);

struct RunContext : RunWorld {
  const Experiment& experiment;
  const Cluster& cluster;
  const RunOptions& options;
  const std::stop_token& stop;
  RunListener& listener;
  Recorder& recorder;
  SignalHub& hub;
  RunLog& log;
  RunRecords& records;
  ExceptionTrap exceptions = {};  // of the other threads

  // Fails with kCancelled if the user has stopped the run.
  [[nodiscard]] Status check_stop() const;
  // Writes the samples that have arrived since the last call to the store.
  void record_samples() const;

  // Describes an interval (stage) in which the network paths between nodes are measured and no fault is expected.
  [[nodiscard]] PathStage path_stage(const std::string& name) const;
  // Evaluates the path probes of a stage, both reachability and impairments, and adds the findings and records.
  // `reference` has the counters of the stage "before".
  void take_stage(const Plan& plan, const PathSnapshot& reference, const PathStage& stage, const PathSnapshot& first,
                  const PathSnapshot& last) const;

  // Returns a lookup of the systems' current leaders.
  [[nodiscard]] LiveCluster live_cluster() const;
  // Returns the context for evaluating conditions during the run.
  [[nodiscard]] JudgeContext judge_context(const Plan& plan) const;
  // Returns the context for provisional verdicts, as if `phase`, the current one, ended now.
  [[nodiscard]] JudgeContext judge_context_so_far(const Plan& plan, const std::string& phase) const;
};

}  // namespace zq
