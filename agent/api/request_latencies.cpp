#include "agent/api/request_latencies.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace zq {
namespace {

constexpr double kBucketsPerDoubling = 8;
constexpr double kFirstBucketSeconds = 1e-6;

}  // namespace

void RequestLatencies::add(Nanos latency) {
  const double doublings = std::log2(std::max(to_seconds(latency) / kFirstBucketSeconds, 1.0));
  ++counts_[std::min(static_cast<std::size_t>(doublings * kBucketsPerDoubling), counts_.size() - 1)];
}

void RequestLatencies::merge(std::span<const std::uint32_t> other) {
  for (std::size_t i = 1; i < other.size(); ++i) counts_[std::min(other[0] + i - 1, counts_.size() - 1)] += other[i];
}

std::vector<std::uint32_t> RequestLatencies::packed() const {
  std::vector<std::uint32_t> result;
  for (std::uint32_t bucket = 0; bucket < counts_.size(); ++bucket) {
    if (counts_[bucket] == 0) continue;
    if (result.empty()) result.push_back(bucket);
    result.resize(bucket - result.front() + 1);
    result.push_back(counts_[bucket]);
  }
  return result;
}

std::optional<Nanos> RequestLatencies::percentile(double share) const {
  const double rank = std::max(1.0, share * std::accumulate(counts_.begin(), counts_.end(), 0.0));
  double seen = 0;
  for (std::uint32_t bucket = 0; bucket < counts_.size(); ++bucket) {
    seen += counts_[bucket];
    if (seen >= rank) return from_seconds(kFirstBucketSeconds * std::exp2((bucket + 0.5) / kBucketsPerDoubling));
  }
  return std::nullopt;
}

}  // namespace zq
