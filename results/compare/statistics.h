// Non-parametric statistics for small samples (3 to 30 runs per side) and many simultaneous comparisons. The p-values
// are exact, also with ties, for up to kMostExact runs. In all functions, `a` is the baseline and `b` is compared with
// it.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

namespace zq::comparison {

// The false discovery rate: at most this fraction of the significant differences is expected to be false.
inline constexpr double kFalseDiscoveryRate = 0.05;

// The most runs of both compared groups together for an exact test. Above it, the normal approximation is good enough.
inline constexpr std::size_t kMostExact = 120;

// The one-sided p-values for b being greater than a, and for b being less than a.
struct Probability {
  double above = 1;
  double below = 1;
  // Returns the two-sided p-value.
  [[nodiscard]] double either() const;
};

// Runs the exact Wilcoxon rank-sum test; ties share their mean rank. For values of 0 and 1 it equals Fisher's exact
// test. Neither side may be empty.
[[nodiscard]] Probability rank_sum(std::span<const double> a, std::span<const double> b);

// Returns the smallest p-value that samples of these sizes can have, which is that of complete separation.
[[nodiscard]] double smallest_p(std::span<const std::size_t> sides);

// The estimated difference between the samples b and a (the baseline), with its confidence interval.
struct Shift {
  double median = 0;  // of all pairwise differences b - a (Hodges-Lehmann estimator)
  double low = 0;     // confidence interval
  double high = 0;
  double level = 0;  // confidence level: at least 0.95, unless there are too few runs for that
};
[[nodiscard]] Shift shift(std::span<const double> a, std::span<const double> b);

// share_difference() returns the difference of two proportions with its 95 % interval (Newcombe 1998, method 10).
struct Share {
  std::size_t some = 0;
  std::size_t all = 0;  // not 0
};
[[nodiscard]] Shift share_difference(Share a, Share b);
// Returns a proportion with its 95 % interval (Wilson 1927).
[[nodiscard]] Shift share_interval(Share share);

// Returns the Benjamini-Hochberg adjusted p-values, in the order of `p`. Accepting those up to q gives a false
// discovery rate of at most q.
[[nodiscard]] std::vector<double> adjusted(std::span<const double> p);

// Runs the Jonckheere-Terpstra test for a rising (`above`) or falling trend over at least two non-empty groups. It is
// exact without ties, and otherwise uses 20,000 permutations with a fixed seed.
[[nodiscard]] Probability trend(std::span<const std::vector<double>> groups);

// Returns how many more runs each group needs before a p-value of `threshold` is possible. `threshold` must be above 0.
[[nodiscard]] std::size_t more_runs(std::vector<std::size_t> sides, double threshold);

// Returns a quantile, with linear interpolation. `values` must not be empty.
[[nodiscard]] double quantile(std::span<const double> values, double share);
[[nodiscard]] inline double median(std::span<const double> values) { return quantile(values, 0.5); }

}  // namespace zq::comparison
