// Keeps the time series that experiment conditions need during a run, and buffers samples for storage.
// Threading: any thread may call intern(), add() and set_error(). Call everything else from one thread.
#pragma once

#include <map>
#include <unordered_map>

#include "agent/base/mutex.h"
#include "controller/run/signals/recorder.h"
#include "controller/run/signals/series_memory.h"
#include "controller/run/signals/slow_queries.h"

namespace zq {

class SeriesCache {
 public:
  explicit SeriesCache(const Experiment& experiment) : memory_(signals_to_await(experiment)) {}

  // Converts samples to points, which can be changed and added again without the cost of labels. A new series gets
  // `stale_after`.
  [[nodiscard]] std::vector<SeriesPoint> intern(std::span<const Sample> samples, Nanos stale_after);
  void add(std::span<const SeriesPoint> points);
  // Notes the error, or an empty string, of the latest query behind the points.
  void set_error(std::span<const SeriesPoint> points, const std::string& error);
  // Returns those errors by the position of their series in recent(). They are not redacted.
  [[nodiscard]] std::map<std::size_t, std::string> errors();
  // Returns the samples that have arrived since the last call, for the store.
  SampleBatch take_samples();
  // See SeriesMemory::keep(), at() and all(). history() returns null once part of the history has been discarded. The
  // results of recent() and history() are no copies, and this thread's next call changes them.
  void keep(MonoTime instant) { memory_.keep(instant); }
  [[nodiscard]] std::vector<Series> at(MonoTime now) { return updated().at(now); }
  [[nodiscard]] const std::vector<Series>& recent() { return updated().all(); }
  [[nodiscard]] const std::vector<Series>* history() { return updated().is_whole() ? &memory_.all() : nullptr; }
  // See SlowQueries::findings().
  [[nodiscard]] Findings slow_queries(const Cluster& cluster, const Plan& plan, MonoTime since) {
    updated();
    return slow_.findings(cluster, plan, since);
  }

 private:
  // Applies the samples that have arrived.
  const SeriesMemory& updated();

  Mutex mutex_;
  std::unordered_map<std::string, std::size_t> numbers_ ZQ_GUARDED_BY(mutex_);
  SampleBatch arrived_ ZQ_GUARDED_BY(mutex_);
  std::map<std::size_t, std::string> errors_ ZQ_GUARDED_BY(mutex_);

  SeriesMemory memory_;
  SlowQueries slow_;
  SampleBatch unstored_;
};

}  // namespace zq
