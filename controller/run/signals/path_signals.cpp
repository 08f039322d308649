#include "controller/run/signals/path_signals.h"

#include "controller/run/probe_rate.h"

namespace zq {

PathSignals::PathSignals(const RunContext& run) : run_(run) {
  const bool records_all =
      run.cluster.nodes.size() <= kMostNodesForAll && run.options.arm.probe_rate != kSparseProbeRate;
  for (std::size_t i = 0; i < kPathSignals.size(); ++i)
    is_recorded_[i] = records_all || uses_signal(run.experiment, run.options, kPathSignals[i]);
  is_recorded_[PathValue::kReachable] = true;
}

void PathSignals::add(const std::vector<PathValue>& values, MonoTime at, Nanos took) {
  // Pushed counters take a round of heartbeats to arrive.
  const Nanos stale = std::max(kPathsStale, 2 * beat_interval(run_.cluster.nodes.size()));
  std::vector<SeriesPoint> points;
  for (const auto& [from, to, signal, value] : values) {
    if (!is_recorded_[signal]) continue;
    const auto [number, is_new] = numbers_.try_emplace({from, to, signal});
    if (is_new || run_.hub.liveness().needs_paths()) {
      const Sample sample{kPathSignals[signal], path_labels(run_.cluster, from, to), at, value, took};
      number->second = run_.hub.add({sample}, stale).front().series;
    } else {
      points.push_back({number->second, at, value, took});
    }
  }
  run_.hub.series().add(points);
}

}  // namespace zq
