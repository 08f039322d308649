// The series of a run as far as conditions ask for them while it goes on. Verdicts come from the
// store, which has all of it; here both memory and the cost of a look stay the same however long
// the run lasts. Not thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/signal.h"

namespace zq {

// A series that grows by samples; equal values extend the newest segment unless it had gone stale.
void append_sample(Series& series, MonoTime at, std::optional<double> value, Nanos took = {});

// Returns the signals whose history the run needs: to end a phase early, and to find health checks that were
// never healthy.
[[nodiscard]] std::set<std::string> signals_to_await(const Experiment& experiment);

class SeriesMemory {
 public:
  // `whole`: signals whose history is asked for. Of all others the last minute is kept.
  explicit SeriesMemory(std::set<std::string> whole = {}) : whole_(std::move(whole)) {}

  void add(const Sample& sample, Nanos stale_after);
  // What counts at this instant is kept for as long as the run lasts. Tell it before the minute is
  // over.
  void keep(MonoTime instant) { kept_.insert(instant); }

  // Every series, with those segments only that count at `now` or at an instant that is kept: a
  // condition has the same value there as over the whole history.
  [[nodiscard]] std::vector<Series> at(MonoTime now) const;
  // Every series, with all that is left of it.
  [[nodiscard]] std::vector<Series> all() const;
  // Nothing that was asked for has been forgotten: a series keeps kMostSegments at least.
  [[nodiscard]] bool is_whole() const { return is_whole_; }

  static constexpr std::size_t kMostSegments = 4096;

 private:
  struct Entry {
    Series series;
    std::size_t trim_at = 0;  // number of segments
  };
  void trim(Entry& entry);

  std::set<std::string> whole_;
  std::set<MonoTime> kept_;
  std::map<std::pair<std::string, Labels>, Entry> entries_;
  bool is_whole_ = true;
};

}  // namespace zq
