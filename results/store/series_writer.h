// Stores samples as segments (time ranges with one value), caching each series' newest segment. A changed value is
// written at once, in one transaction per call; a repeated value is written every half second.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "results/store/database.h"
#include "results/store/store.h"

namespace zq {

class SeriesWriter {
 public:
  explicit SeriesWriter(SQLite::Database& database);

  Status add(RunId run, std::span<const Store::SeriesSample> samples);
  // Writes all pending segments.
  Status flush();
  // Calls flush() if repeated values have been pending for half a second.
  Status flush_if_due();
  // Drops a run's flushed series from memory. A later sample loads them again.
  void forget(RunId run);
  // Reads a run's flushed series for the given signals, or for all if the list is empty. SQLite exceptions propagate.
  [[nodiscard]] std::vector<Series> read(RunId run, std::span<const std::string> signals);

 private:
  struct Segment {
    std::int64_t from = 0;
    std::int64_t last = 0;
    std::optional<double> value;
    std::int64_t took = 0;
  };
  enum class SaveState { kNo, kStale, kYes };  // kStale: only Segment::last (end time) is unsaved
  struct OpenSeries {
    RunId run = 0;
    std::string signal, labels;
    std::int64_t stale_after = 0;
    std::int64_t id = 0;  // 0: the series is not in the database yet
    std::optional<Segment> newest;
    SaveState saved = SaveState::kYes;
  };
  struct ClosedSegment {
    OpenSeries* series;
    Segment segment;
  };

  OpenSeries& find(RunId run, const Store::SeriesSample& sample);
  void load(OpenSeries& series);
  void append(OpenSeries& series, Segment seen);
  void touch(OpenSeries& series, SaveState saved);
  Status write(bool confirmations);
  void save(const OpenSeries& series, const Segment& segment);

  SQLite::Database& database_;
  SQLite::Statement run_exists_, find_series_, newest_segment_, insert_series_, upsert_segment_;
  std::unordered_map<std::string, std::unique_ptr<OpenSeries>> series_;
  std::unordered_set<RunId> known_runs_;
  std::string key_;                    // reused to avoid an allocation per sample
  std::vector<OpenSeries*> touched_;   // time series whose newest samples are unsaved
  std::vector<ClosedSegment> closed_;  // unsaved time ranges of values that have since changed
  bool changed_ = false;               // a series has a new value that is not saved yet
  std::chrono::steady_clock::time_point written_;
  std::vector<zq::Segment> collected_;  // filled by the SQL aggregate that read() uses
};

}  // namespace zq
