// Keeps in memory the part of the time series that conditions need during a run; verdicts use the full data in the
// store. Memory use and query cost do not grow with the length of the run. Not thread-safe.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/signal.h"

namespace zq {

// Appends a sample to a series. An equal value extends the last segment (period of one value), unless that is stale.
void append_sample(Series& series, MonoTime at, std::optional<double> value, Nanos took = {});

// Returns the signals whose history the run needs: to end a phase early, and to find health checks that were
// never healthy.
[[nodiscard]] std::set<std::string> signals_to_await(const Experiment& experiment);

class SeriesMemory {
 public:
  // Keeps the full history of the signals in `whole`, and the last minute of all others.
  explicit SeriesMemory(std::set<std::string> whole = {}) : whole_(std::move(whole)) {}

  // Adds an empty series with the sample's signal and labels at the end of all().
  void add_series(const Sample& like, Nanos stale_after);
  // Appends a sample to all()[index]. Returns whether it begins a new segment.
  bool add(std::size_t index, MonoTime at, std::optional<double> value, Nanos took = {});
  // Keeps the values at `instant` for the whole run. Call it within a minute of that instant.
  void keep(MonoTime instant) { kept_.insert(instant); }

  // Returns every series with only the segments that cover `now` or a kept instant. At those instants, a condition has
  // the same value as with the full history.
  [[nodiscard]] std::vector<Series> at(MonoTime now) const;
  // Returns every time series with all the values that have not been discarded yet.
  [[nodiscard]] const std::vector<Series>& all() const { return series_; }
  // Returns false once a series in `whole` has grown so long that it was trimmed to its latest kMostSegments values.
  [[nodiscard]] bool is_whole() const { return is_whole_; }

  static constexpr std::size_t kMostSegments = 4096;

 private:
  void trim(std::size_t index);

  std::set<std::string> whole_;
  std::set<MonoTime> kept_;
  std::vector<Series> series_;
  std::vector<std::size_t> trim_at_;  // by series: the length that triggers the next trim()
  bool is_whole_ = true;
};

}  // namespace zq
