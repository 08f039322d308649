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

constexpr Nanos kHealthAtStageEnd = std::chrono::seconds(2);  // replaces kHealthAfterOutage if the stage has no more
// A recovery also needs so many requests that the outage would have failed this many of them.
constexpr double kFailuresAvoided = 10;
// A single failure belongs to an outage only if it follows within this time.
constexpr Nanos kStragglerTime = std::chrono::seconds(1);

constexpr double kShareRounding = 1e-12;  // 1 - 0.9 is less than 0.1

}  // namespace

std::size_t slots_in(Nanos duration) {
  return static_cast<std::size_t>(std::max(duration, Nanos{}) / kRequestInterval);
}

Nanos length_of_slots(std::size_t slots) { return static_cast<std::int64_t>(slots) * kRequestInterval; }

RequestCounts::RequestCounts(std::vector<std::vector<RequestCount>> groups, double success)
    : sums_(std::move(groups)), allowed_(1 - success) {
  for (std::vector<RequestCount>& sums : sums_) {
    sums.insert(sums.begin(), RequestCount{});
    for (std::size_t i = 1; i < sums.size(); ++i) {
      sums[i].requests += sums[i - 1].requests;
      sums[i].failed += sums[i - 1].failed;
    }
  }
}

RequestCount RequestCounts::of_group(std::size_t group, SlotRange range) const {
  if (range.from >= range.until) return {};
  const RequestCount& before = sums_[group][range.from];
  const RequestCount& after = sums_[group][range.until];
  return {after.requests - before.requests, after.failed - before.failed};
}

RequestCount RequestCounts::total(SlotRange range) const {
  RequestCount all;
  for (std::size_t group = 0; group < sums_.size(); ++group) {
    const RequestCount count = of_group(group, range);
    all.requests += count.requests;
    all.failed += count.failed;
  }
  return all;
}

bool RequestCounts::exceeds(RequestCount count) const { return count.failed_share() > allowed_ + kShareRounding; }

bool RequestCounts::is_unlikely(RequestCount count, double probability) const {
  if (count.failed <= 1 || !exceeds(count)) return false;
  // The upper tail of the binomial distribution is an incomplete beta function.
  using InDoubles = boost::math::policies::policy<boost::math::policies::promote_double<false>>;
  const auto successes = static_cast<double>(count.requests - count.failed);
  return boost::math::ibeta(static_cast<double>(count.failed), successes + 1, allowed_, InDoubles()) < probability;
}

bool RequestCounts::is_unlikely_anywhere(SlotRange range, double probability) const {
  for (std::size_t group = 0; group < sums_.size(); ++group) {
    if (is_unlikely(of_group(group, range), probability)) return true;
  }
  return is_unlikely(total(range), probability);
}

bool RequestCounts::group_misses(std::size_t group, SlotRange range) const {
  return is_unlikely(of_group(group, range), kMissSignificance);
}

bool RequestCounts::misses_among(SlotRange range, double requests) const {
  RequestCount count = total(range);
  count.requests = std::max(count.requests, static_cast<std::uint64_t>(requests));
  return count.failed >= kFailuresForShare && exceeds(count);
}

bool RequestCounts::misses(SlotRange range) const {
  return misses_among(range, 0) || is_unlikely_anywhere(range, kMissSignificance);
}

bool RequestCounts::holds(SlotRange range) const {
  const RequestCount count = total(range);
  const bool is_stray = count.failed == 1 && allowed_ > 0;
  return is_stray || (!exceeds(count) && !misses(range));
}

bool RequestCounts::each_group_succeeds(SlotRange range) const {
  for (std::size_t group = 0; group < sums_.size(); ++group) {
    const RequestCount count = of_group(group, range);
    if (count.failed == count.requests) return false;
  }
  return true;
}

std::optional<ServiceOutage> RequestCounts::first_outage(SlotRange range) const {
  const auto has_failure = [&](std::size_t slot) { return total({slot, slot + 1}).failed > 0; };
  for (std::size_t last = range.from; last < range.until; ++last) {
    if (!has_failure(last)) continue;
    const std::size_t earliest = last - std::min(last - range.from, slots_in(kHealthAfterOutage));
    for (std::size_t first = earliest; first <= last; ++first) {
      if (has_failure(first) && is_unlikely_anywhere({first, last + 1}, kOutageSignificance))
        return follow_outage({first, last + 1}, range.until);
    }
  }
  return std::nullopt;
}

ServiceOutage RequestCounts::follow_outage(SlotRange outage, std::size_t end) const {
  for (std::size_t until = outage.until + 1; until <= end; ++until) {
    const SlotRange since{outage.until, until};
    const Nanos lasted = length_of_slots(until - since.from);
    const RequestCount count = total(since);
    if ((lasted <= kStragglerTime && exceeds(count)) || !holds(since)) {
      outage.until = until;
      continue;
    }
    const Nanos needed = until == end ? kHealthAtStageEnd : kHealthAfterOutage;
    if (lasted < needed) continue;
    // A short outage was found because its failures were dense, so its own share would overstate them.
    const double share = total({outage.from, std::max(outage.until, outage.from + slots_in(needed))}).failed_share();
    if (share * static_cast<double>(count.requests) >= kFailuresAvoided) return {outage, true};
  }
  return {outage, false};
}

}  // namespace zq
