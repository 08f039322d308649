#include "results/verdict/services/request_counts.h"

#include <algorithm>
#include <boost/math/special_functions/beta.hpp>
#include <utility>

namespace zq {
namespace {

// objective_property_test.cpp measures the error rates that follow from these constants.
constexpr double kMissSignificance = 0.01;
constexpr double kOutageSignificance = 0.001;  // stricter, because every instant is tested
// A share that rests on fewer failures must be significant too. A service that is ten times better than its objective
// then misses it in at most 2 of 10,000 stages, whatever their length.
constexpr std::uint64_t kFailuresForShare = 5;

// The failures that begin an outage lie within this time, and it is over once the share has held for as long.
constexpr Nanos kOutageWindow = std::chrono::seconds(5);
constexpr double kShareRounding = 1e-12;  // 1 - 0.9 is less than 0.1

}  // namespace

std::size_t slots_in(Nanos duration) {
  return static_cast<std::size_t>(std::max(duration, Nanos{}) / kRequestInterval);
}

Nanos length_of_slots(std::size_t slots) { return static_cast<std::int64_t>(slots) * kRequestInterval; }

bool ErrorBudget::exceeds(RequestCount count) const { return count.failed_share() > allowed_ + kShareRounding; }

bool ErrorBudget::is_unlikely(RequestCount count, double probability) const {
  if (count.failed <= 1 || !exceeds(count)) return false;
  // The upper tail of the binomial distribution is an incomplete beta function.
  using InDoubles = boost::math::policies::policy<boost::math::policies::promote_double<false>>;
  const auto successes = static_cast<double>(count.requests - count.failed);
  return boost::math::ibeta(static_cast<double>(count.failed), successes + 1, allowed_, InDoubles()) < probability;
}

bool ErrorBudget::allows(RequestCount count) const { return count.failed <= 1 || !exceeds(count); }

bool ErrorBudget::is_spent(RequestCount count) const {
  return count.failed >= kFailuresForShare ? exceeds(count) : is_unlikely(count, kMissSignificance);
}

bool ErrorBudget::is_spent_by_group(RequestCount count, std::size_t groups) const {
  return is_unlikely(count, kMissSignificance / static_cast<double>(groups));  // the Bonferroni correction
}

std::optional<std::size_t> ErrorBudget::dense_start(std::span<const RequestCount> slots) const {
  RequestCount count;
  for (std::size_t slot = 0; slot < slots.size(); ++slot) {
    count += slots[slot];
    if (slots[slot].failed > 0 && is_unlikely(count, kOutageSignificance)) return slot + 1;
  }
  return std::nullopt;
}

std::vector<SlotRange> ErrorBudget::outages(std::span<const RequestCount> slots) const {
  const std::size_t window = slots_in(kOutageWindow);
  std::vector<SlotRange> found;
  for (std::size_t from = 0; from < slots.size(); ++from) {
    if (!exceeds(slots[from])) continue;
    const std::optional<std::size_t> length = dense_start(slots.subspan(from, std::min(window, slots.size() - from)));
    if (!length) continue;
    std::size_t until = from + *length;
    RequestCount since;
    for (std::size_t slot = until; slot < std::min(until + window, slots.size()); ++slot) {
      since += slots[slot];
      if (since.requests > 0 && !exceeds(since)) continue;
      until = slot + 1;
      since = {};
    }
    found.push_back({from, until});
    from = until - 1;
  }
  return found;
}

}  // namespace zq
