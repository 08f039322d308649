// Records the signals net.reachable, net.loss and net.rtt_ms from snapshots of the path counters.
#pragma once

#include <array>
#include <map>
#include <tuple>

#include "controller/run/context.h"

namespace zq {

class PathSignals {
 public:
  // Above this many nodes, net.loss and net.rtt_ms are recorded only if a condition of the run uses them.
  static constexpr std::size_t kMostNodesForAll = 250;

  // `run` must outlive this object.
  explicit PathSignals(const RunContext& run);

  // Adds samples at the instant `at`, which cover the time `took` before it.
  void add(const std::vector<PathValue>& values, MonoTime at, Nanos took);

 private:
  const RunContext& run_;
  std::array<bool, kPathSignals.size()> is_recorded_{};
  std::map<std::tuple<NodeId, NodeId, PathValue::Signal>, std::size_t> numbers_;  // of the series
};

}  // namespace zq
