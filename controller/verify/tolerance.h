// Statistics for how far a measured impairment may differ from the requested one. It does no I/O.
#pragma once

#include <cstdint>

#include "agent/base/impairment.h"
#include "agent/base/time.h"

namespace zq {

struct Range {
  double low = 0;
  double high = 0;
  [[nodiscard]] bool contains(double value) const { return low <= value && value <= high; }
  // Extends the range to cover `other`.
  void include(const Range& other);
};

// False-alarm rate: probability that a correct fault is judged out of tolerance.
inline constexpr double kErrorRate = 1e-4;

// Returns the two-sided z-score: the number of standard deviations exceeded with probability `error_rate`.
[[nodiscard]] double normal_distance(double error_rate);

// Returns the range in which the observed share of an event lies over `trials`, except with probability `error_rate`.
// It is exact for few trials. A `variance` above 1 reduces the effective number of correlated trials.
[[nodiscard]] Range share_range(double probability, std::uint64_t trials, double variance, double error_rate);

// Returns the variance of the loss count relative to independent losses at the same rate: 1 for those, more for bursts.
[[nodiscard]] double loss_variance(const LossModel& loss);

// Returns the quantile `rank` of the delays around their centre, in units of the jitter.
[[nodiscard]] double jitter_quantile(const Impairment& impairment, double rank);
// Like jitter_quantile(), if packets sent `interval` apart stay in order. Result and `interval` are in units of jitter.
[[nodiscard]] double waiting_quantile(const Impairment& impairment, double rank, double interval);
// Returns the most that jitter can add to a packet's delay, in units of the jitter.
[[nodiscard]] double jitter_reach(const Impairment& impairment);
// Returns the longest time that a packet stays in the impairment's queue, if the queue is not overloaded.
[[nodiscard]] Nanos drain_bound(const Impairment& impairment);

// Returns the share of packets that arrive after a later one, if the share `reorder` skips a delay of `ahead` packets.
[[nodiscard]] double overtaken_share(double reorder, double ahead);

}  // namespace zq
