#include "results/compare/statistics.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <random>

namespace zq::comparison {
namespace {

constexpr double kNormal95 = 1.959963984540054;  // two-sided 95 % quantile of the normal distribution
constexpr unsigned kShuffles = 20'000;

// Returns, indexed by sum, the number of ways to choose `count` weights that have that sum.
std::vector<double> ways_to_choose(std::span<const std::size_t> weights, std::size_t count) {
  const std::size_t total = std::accumulate(weights.begin(), weights.end(), std::size_t{0});
  std::vector ways(count + 1, std::vector<double>(total + 1));
  ways[0][0] = 1;
  std::size_t reached = 0;
  for (const std::size_t weight : weights) {
    reached += weight;
    for (std::size_t chosen = count; chosen > 0; --chosen) {
      const std::vector<double>& without = ways[chosen - 1];
      std::vector<double>& with = ways[chosen];
      for (std::size_t sum = reached; sum + 1 > weight; --sum) with[sum] += without[sum - weight];
    }
  }
  return std::move(ways[count]);
}

// Returns twice the rank of each value. Ties share their mean rank, and doubling keeps that an integer.
std::vector<std::size_t> doubled_ranks(std::span<const double> values) {
  std::vector<double> sorted(values.begin(), values.end());
  std::ranges::sort(sorted);
  std::vector<std::size_t> ranks;
  for (const double value : values) {
    const auto equal = std::ranges::equal_range(sorted, value);
    ranks.push_back(static_cast<std::size_t>((equal.begin() - sorted.begin()) + (equal.end() - sorted.begin()) + 1));
  }
  return ranks;
}

// Returns the distribution of the Mann-Whitney U statistic without ties, as a count for each value of U.
std::vector<double> ways_to_win(std::size_t a, std::size_t b) {
  std::vector<std::size_t> places(a + b);
  std::iota(places.begin(), places.end(), std::size_t{0});
  std::vector<double> ways = ways_to_choose(places, b);
  const std::size_t least = b * (b - 1) / 2;  // the sum of the b lowest ranks
  return {ways.begin() + static_cast<std::ptrdiff_t>(least),
          ways.begin() + static_cast<std::ptrdiff_t>(least + a * b + 1)};
}

// Returns the probabilities that a test statistic is at least, and at most, `seen`. `ways[v]` is the weight of value v.
Probability tails(const std::vector<double>& ways, std::size_t seen) {
  const double all = std::accumulate(ways.begin(), ways.end(), 0.0);
  const auto at = ways.begin() + static_cast<std::ptrdiff_t>(seen);
  return {.above = std::accumulate(at, ways.end(), 0.0) / all,
          .below = std::accumulate(ways.begin(), at + 1, 0.0) / all};
}

double normal_above(double deviations) { return std::erfc(deviations / std::sqrt(2.0)) / 2; }

// Returns the rank-sum test's p-values by normal approximation, with tie and continuity corrections.
Probability approximate_rank_sum(std::span<const std::size_t> ranks, std::size_t chosen, double seen) {
  const auto all = static_cast<double>(ranks.size());
  const auto count = static_cast<double>(chosen);
  const double mean_rank = all + 1;  // doubled
  double spread = 0;
  for (const std::size_t rank : ranks) spread += std::pow(static_cast<double>(rank) - mean_rank, 2);
  const double deviation = std::sqrt(count * (all - count) / (all * (all - 1)) * spread);
  if (deviation == 0) return {};
  const double far = seen - count * mean_rank;
  return {.above = normal_above((far - 1) / deviation), .below = normal_above((-far - 1) / deviation)};
}

// A confidence interval for b - a, from the k-th smallest to the k-th largest pairwise difference, and its level.
struct Rank {
  std::size_t k = 1;
  double level = 0;
};
Rank interval_rank(std::size_t a, std::size_t b) {
  if (a + b > kMostExact) {
    const auto pairs = static_cast<double>(a * b);
    const double k = pairs / 2 - kNormal95 * std::sqrt(pairs * static_cast<double>(a + b + 1) / 12);
    return {static_cast<std::size_t>(std::max(1.0, std::floor(k))), 0.95};
  }
  const std::vector<double> ways = ways_to_win(a, b);
  const double all = std::accumulate(ways.begin(), ways.end(), 0.0);
  std::size_t k = 0;
  double below = 0;  // number of orderings with U < k
  while ((below + ways[k]) / all < 0.025) below += ways[k++];
  if (k == 0) below = ways[k++];  // too few runs for 95 % confidence: use the full range
  return {k, 1 - 2 * below / all};
}

// Returns twice the number of pairs in which the later group's value is larger. A tie counts as half a pair.
std::size_t doubled_rises(std::span<const double> values, std::span<const std::size_t> ends) {
  std::size_t rises = 0, at = 0;
  for (const std::size_t end : ends) {
    const std::span<const double> later = values.subspan(end);
    for (; at < end; ++at) {
      const double value = values[at];
      for (const double other : later) {
        rises += static_cast<std::size_t>(value < other) + static_cast<std::size_t>(value <= other);
      }
    }
  }
  return rises;
}

// Returns the probability of each value of the Jonckheere-Terpstra trend statistic, if there is no trend and no tie.
std::vector<double> ways_to_rise(std::span<const std::vector<double>> groups) {
  std::vector<double> ways{1};
  std::size_t before = groups.front().size();
  for (const std::vector<double>& group : groups.subspan(1)) {
    std::vector<double> more = ways_to_win(before, group.size());
    const double all = std::accumulate(more.begin(), more.end(), 0.0);
    std::vector<double> sums(ways.size() + more.size() - 1);
    for (std::size_t i = 0; i < ways.size(); ++i) {
      for (std::size_t j = 0; j < more.size(); ++j) sums[i + j] += ways[i] * more[j] / all;
    }
    ways = std::move(sums);
    before += group.size();
  }
  return ways;
}

}  // namespace

double Probability::either() const { return std::min(1.0, 2 * std::min(above, below)); }

Probability rank_sum(std::span<const double> a, std::span<const double> b) {
  std::vector<double> values(b.begin(), b.end());
  values.insert(values.end(), a.begin(), a.end());
  const std::vector<std::size_t> ranks = doubled_ranks(values);
  const auto end_of_b = ranks.begin() + static_cast<std::ptrdiff_t>(b.size());
  const std::size_t seen = std::accumulate(ranks.begin(), end_of_b, std::size_t{0});
  if (ranks.size() > kMostExact) {
    return approximate_rank_sum(ranks, b.size(), static_cast<double>(seen));
  }
  return tails(ways_to_choose(ranks, b.size()), seen);
}

double smallest_p(std::span<const std::size_t> sides) {
  // The p-value is smallest if the groups do not overlap. Only 2 of all orderings count: rising and falling groups.
  double log_ways = 0;
  std::size_t all = 0;
  for (const std::size_t runs : sides) {
    all += runs;
    log_ways -= std::lgamma(static_cast<double>(runs) + 1);
  }
  log_ways += std::lgamma(static_cast<double>(all) + 1);
  return std::min(1.0, 2 * std::exp(-log_ways));
}

Shift shift(std::span<const double> a, std::span<const double> b) {
  std::vector<double> differences;
  differences.reserve(a.size() * b.size());
  for (const double from : a) {
    for (const double to : b) differences.push_back(to - from);
  }
  std::ranges::sort(differences);
  const Rank rank = interval_rank(a.size(), b.size());
  return {.median = median(differences),
          .low = differences[rank.k - 1],
          .high = differences[differences.size() - rank.k],
          .level = rank.level};
}

Shift share_interval(Share share) {
  const auto all = static_cast<double>(share.all);
  const double p = static_cast<double>(share.some) / all;
  const double z2 = kNormal95 * kNormal95;
  const double middle = p + z2 / (2 * all);
  const double wide = kNormal95 * std::sqrt(p * (1 - p) / all + z2 / (4 * all * all));
  return {p, (middle - wide) / (1 + z2 / all), (middle + wide) / (1 + z2 / all), 0.95};
}

Shift share_difference(Share a, Share b) {
  const Shift from = share_interval(a), to = share_interval(b);
  const double difference = to.median - from.median;
  return {.median = difference,
          .low = difference - std::hypot(to.median - to.low, from.high - from.median),
          .high = difference + std::hypot(to.high - to.median, from.median - from.low),
          .level = 0.95};
}

std::vector<double> adjusted(std::span<const double> p) {
  std::vector<std::size_t> order(p.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {}, [&](std::size_t i) { return p[i]; });
  std::vector<double> result(p.size());
  double least = 1;
  for (std::size_t rank = p.size(); rank > 0; --rank) {
    const std::size_t i = order[rank - 1];
    least = std::min(least, p[i] * static_cast<double>(p.size()) / static_cast<double>(rank));
    result[i] = least;
  }
  return result;
}

Probability trend(std::span<const std::vector<double>> groups) {
  std::vector<double> values;
  std::vector<std::size_t> ends;
  for (const std::vector<double>& group : groups) {
    values.insert(values.end(), group.begin(), group.end());
    ends.push_back(values.size());
  }
  const std::size_t seen = doubled_rises(values, ends);
  std::vector<double> sorted = values;
  std::ranges::sort(sorted);
  if (std::ranges::adjacent_find(sorted) == sorted.end() && values.size() <= kMostExact) {
    return tails(ways_to_rise(groups), seen / 2);
  }
  std::mt19937_64 random(1);
  unsigned above = 0, below = 0;
  for (unsigned i = 0; i < kShuffles; ++i) {
    std::ranges::shuffle(values, random);
    const std::size_t rises = doubled_rises(values, ends);
    above += rises >= seen ? 1 : 0;
    below += rises <= seen ? 1 : 0;
  }
  return {.above = (1.0 + above) / (1.0 + kShuffles), .below = (1.0 + below) / (1.0 + kShuffles)};
}

std::size_t more_runs(std::vector<std::size_t> sides, double threshold) {
  std::size_t more = 0;
  for (; smallest_p(sides) > threshold * (1 + 1e-12); ++more) {
    for (std::size_t& runs : sides) ++runs;
  }
  return more;
}

double quantile(std::span<const double> values, double share) {
  std::vector<double> sorted(values.begin(), values.end());
  std::ranges::sort(sorted);
  const double at = share * static_cast<double>(sorted.size() - 1);
  const auto below = static_cast<std::size_t>(at);
  const std::size_t above = std::min(below + 1, sorted.size() - 1);
  return std::lerp(sorted[below], sorted[above], at - static_cast<double>(below));
}

}  // namespace zq::comparison
