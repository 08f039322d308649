#include "controller/run/signals/series_cache.h"

#include <utility>

namespace zq {

std::vector<SeriesPoint> SeriesCache::intern(std::span<const Sample> samples, Nanos stale_after) {
  std::vector<SeriesPoint> points;
  points.reserve(samples.size());
  std::string key;
  for (const Sample& sample : samples) {
    key.assign(sample.signal).push_back('\0');
    for (const auto& [name, value] : sample.labels) {
      key.append(name).push_back('\0');
      key.append(value).push_back('\0');
    }
    const MutexLock lock(mutex_);
    const auto [number, is_new] = numbers_.try_emplace(key, numbers_.size());
    if (is_new) arrived_.new_series.push_back({sample, stale_after});
    points.push_back({number->second, sample.at, sample.value, sample.took});
  }
  return points;
}

void SeriesCache::add(std::span<const SeriesPoint> points) {
  const MutexLock lock(mutex_);
  arrived_.points.insert(arrived_.points.end(), points.begin(), points.end());
}

void SeriesCache::set_error(std::span<const SeriesPoint> points, const std::string& error) {
  const MutexLock lock(mutex_);
  for (const SeriesPoint& point : points) errors_[point.series] = error;
}

std::map<std::size_t, std::string> SeriesCache::errors() {
  const MutexLock lock(mutex_);
  return errors_;
}

SampleBatch SeriesCache::take_samples() {
  updated();
  return std::exchange(unstored_, {});
}

const SeriesMemory& SeriesCache::updated() {
  MutexLock lock(mutex_);
  SampleBatch batch = std::exchange(arrived_, {});
  lock.unlock();
  for (TimedSample& series : batch.new_series) {
    memory_.add_series(series.sample, series.stale_after);
    unstored_.new_series.push_back(std::move(series));
  }
  for (const auto& [number, at, value, took] : batch.points) {
    const bool has_changed = memory_.add(number, at, value, took);
    const Series& series = memory_.all()[number];
    if (SlowQueries::needs(series.signal, value, has_changed))
      slow_.add({series.signal, series.labels, at, value, took});
  }
  unstored_.points.insert(unstored_.points.end(), batch.points.begin(), batch.points.end());
  return memory_;
}

}  // namespace zq
