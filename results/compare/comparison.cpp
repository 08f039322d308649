#include "results/compare/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <ranges>

#include "agent/base/text.h"

namespace zq::comparison {
namespace {

using Groups = std::vector<std::vector<double>>;

// Times until an event, such as an election, capped at one time limit for all groups of runs. An event that did not
// happen counts as happening at the limit. It then ties with all later events, which is enough for a rank test.
struct CappedTimes {
  Groups sides;
  Groups later;  // `sides` with capped times doubled, to find estimates that depend on the cap
};

bool has_result(const Value& value, bool with_ended) {
  return value.value || (value.not_within && (with_ended || !value.record_ended));
}

CappedTimes cap(ComparedQuantity& compared) {
  const auto ended = std::ranges::count_if(std::views::join(compared.sides),
                                           [](const Value& value) { return !value.value && value.record_ended; });
  // Exclude a run that ended before the timed event, as it lowers the time limit. Keep several: they may be slow runs.
  const bool with_ended = ended > 1;
  for (const Value& value : std::views::join(compared.sides)) {
    if (!value.not_within || !has_result(value, with_ended)) continue;
    compared.limit = std::min(*value.not_within, compared.limit.value_or(*value.not_within));
  }
  CappedTimes capped;
  for (const std::vector<Value>& side : compared.sides) {
    std::vector<double>& values = capped.sides.emplace_back();
    std::vector<double>& later = capped.later.emplace_back();
    Summary& summary = compared.summaries.emplace_back();
    for (const Value& value : side) {
      if (!has_result(value, with_ended)) {
        ++summary.unknown;
        continue;
      }
      const bool beyond = !value.value || (compared.limit && *value.value > *compared.limit);
      summary.not_within += beyond ? 1 : 0;
      summary.unended += value.value && value.record_ended ? 1U : 0U;
      values.push_back(beyond ? *compared.limit : *value.value);
      later.push_back(beyond ? 2 * *compared.limit : *value.value);
    }
    summary.runs = values.size();
    if (values.empty()) continue;
    summary.median = median(values);
    summary.least = std::ranges::min(values);
    summary.most = std::ranges::max(values);
    summary.lower_quartile = quantile(values, 0.25);
    summary.upper_quartile = quantile(values, 0.75);
  }
  return capped;
}

double smallest_relevant(const Quantity& quantity, const std::vector<double>& baseline) {
  return std::max(quantity.absolute, quantity.relative * std::abs(median(baseline)));
}

// Returns whether the difference between two groups of runs is large enough to matter. If most runs have equal values,
// the median difference is 0, so the end of the confidence interval that is farther from 0 is used.
bool matters(const Quantity& quantity, const std::vector<double>& baseline, const Shift& shift) {
  const double size = shift.median != 0 ? std::abs(shift.median) : std::max(std::abs(shift.low), std::abs(shift.high));
  return size >= smallest_relevant(quantity, baseline);
}

Share refuted(const std::vector<double>& values) {
  return {static_cast<std::size_t>(std::ranges::count(values, 1.0)), values.size()};
}

Difference compare_two(const Quantity& quantity, const CappedTimes& capped, std::size_t from, std::size_t to) {
  Difference difference{.from = from, .to = to};
  const std::vector<double>&a = capped.sides[from], &b = capped.sides[to];
  difference.probability = rank_sum(a, b);
  if (quantity.yes_or_no) {
    difference.p = difference.probability.either();
    difference.shift = share_difference(refuted(a), refuted(b));
    return difference;
  }
  difference.shift = shift(a, b);
  const Shift later = shift(capped.later[from], capped.later[to]);
  difference.at_least = {.median = later.median != difference.shift.median,
                         .low = later.low != difference.shift.low,
                         .high = later.high != difference.shift.high};
  difference.p = matters(quantity, a, difference.shift) ? difference.probability.either() : 1;
  return difference;
}

Difference compare_all(const Quantity& quantity, const CappedTimes& capped, const std::vector<std::size_t>& filled) {
  Difference difference = compare_two(quantity, capped, filled.front(), filled.back());
  difference.trend = true;
  Groups groups;
  for (const std::size_t side : filled) groups.push_back(capped.sides[side]);
  difference.probability = trend(groups);
  const bool counts = quantity.yes_or_no || matters(quantity, groups.front(), difference.shift);
  difference.p = counts ? difference.probability.either() : 1;
  return difference;
}

std::vector<std::size_t> sizes_of(const ComparedQuantity& compared, const Difference& difference) {
  std::vector<std::size_t> sizes;
  for (std::size_t side = difference.from; side <= difference.to; ++side) {
    const std::size_t runs = compared.summaries[side].runs;
    if (runs > 0) sizes.push_back(runs);
  }
  return sizes;
}

bool all_equal(const ComparedQuantity& compared, const Difference& difference) {
  std::optional<double> least, most;
  for (std::size_t side = difference.from; side <= difference.to; ++side) {
    const Summary& summary = compared.summaries[side];
    if (!summary.median) continue;
    least = std::min(*summary.least, least.value_or(*summary.least));
    most = std::max(*summary.most, most.value_or(*summary.most));
  }
  return least == most;
}

DifferenceClass direction(const Quantity& quantity, const Difference& difference) {
  if (quantity.less_is_worse_too) return DifferenceClass::kRegression;
  const bool more = difference.probability.above < difference.probability.below;
  return more == quantity.more_is_worse ? DifferenceClass::kRegression : DifferenceClass::kImprovement;
}

// Returns the bound within which two groups of runs are shown to be the same, if it is at most the smallest relevant
// difference or half a second.
std::optional<double> same_within(const ComparedQuantity& compared, const Difference& difference) {
  constexpr double kSameSeconds = 0.5;
  const Quantity& quantity = compared.quantity;
  const Shift& shift = difference.shift;
  if (quantity.yes_or_no || shift.level < 1 - kFalseDiscoveryRate) return std::nullopt;
  const Summary& a = compared.summaries[difference.from];
  const Summary& b = compared.summaries[difference.to];
  for (const Summary& side : {a, b}) {
    if (side.unknown + side.not_within + side.unended > 0) return std::nullopt;
  }
  const double relevant = smallest_relevant(quantity, {*a.median});
  const double margin = std::max(relevant, quantity.unit == "s" ? kSameSeconds : 0);
  // The interval describes the typical run, and would hide a few that are far off.
  const double bound =
      std::max({std::abs(shift.low), std::abs(shift.high), std::abs(*b.most - *a.most), std::abs(*b.least - *a.least)});
  if (std::abs(shift.median) > relevant || bound > margin) return std::nullopt;
  if (bound == 0) return 0;
  const double digit = std::pow(10, std::floor(std::log10(bound)));
  return std::ceil(bound / digit - 1e-9) * digit;
}

}  // namespace

std::string_view to_string(DifferenceClass word) {
  static constexpr std::string_view kNames[] = {"regression", "improvement", "same", "no evidence", "too few runs"};
  return kNames[static_cast<std::size_t>(word)];
}

bool ComparedQuantity::is_lost() const {
  const auto judged = [](const Summary& side) { return side.runs > 0; };
  const auto silent = [](const Summary& side) { return side.runs == 0 && side.unknown > 0; };
  if (quantity.yes_or_no && !quantity.is_invariant) {
    return std::ranges::any_of(summaries, judged) && std::ranges::any_of(summaries, silent);
  }
  // A group may lack a rarely measured value by chance, so report it only if most runs of an earlier group had it.
  const auto measured = std::ranges::find_if(summaries, [](const Summary& side) { return side.runs > side.unknown; });
  return std::any_of(measured, summaries.end(), silent);
}

ComparedQuantity compare_sides(QuantityValues values) {
  ComparedQuantity compared{.quantity = std::move(values.quantity), .sides = std::move(values.sides)};
  const CappedTimes capped = cap(compared);
  std::vector<std::size_t> filled;
  for (std::size_t side = 0; side < capped.sides.size(); ++side) {
    if (!capped.sides[side].empty()) filled.push_back(side);
  }
  for (std::size_t i = 1; i < filled.size(); ++i) {
    compared.differences.push_back(compare_two(compared.quantity, capped, filled[i - 1], filled[i]));
  }
  if (filled.size() > 2) compared.differences.push_back(compare_all(compared.quantity, capped, filled));
  return compared;
}

Family classify_differences(std::span<ComparedQuantity* const> report) {
  struct Entry {
    const ComparedQuantity* compared;
    Difference* difference;
    double smallest_p;
  };
  std::vector<Entry> all, tested;
  std::vector<double> p;
  for (ComparedQuantity* const compared : report) {
    for (Difference& difference : compared->differences) {
      all.push_back({compared, &difference, smallest_p(sizes_of(*compared, difference))});
      // Skip comparisons that cannot be significant. That does not depend on which group of runs a value is in, so the
      // false discovery rate stays valid.
      if (all.back().smallest_p > kFalseDiscoveryRate || all_equal(*compared, difference)) continue;
      tested.push_back(all.back());
      p.push_back(difference.p);
    }
  }
  Family family{.comparisons = all.size(), .tested = tested.size()};
  const std::vector<double> corrected = adjusted(p);
  for (std::size_t i = 0; i < tested.size(); ++i) {
    Difference& difference = *tested[i].difference;
    difference.adjusted = corrected[i];
    if (corrected[i] > kFalseDiscoveryRate) continue;
    difference.word = direction(tested[i].compared->quantity, difference);
    ++family.significant;
  }
  const double share = kFalseDiscoveryRate * static_cast<double>(family.significant + 1);
  for (const auto& [compared, difference, least] : all) {
    if (difference->word != DifferenceClass::kNoEvidence) continue;
    const bool too_few =
        least > kFalseDiscoveryRate || (family.tested > 0 && least > share / static_cast<double>(family.tested));
    if (too_few) {
      difference->word = DifferenceClass::kTooFewRuns;
      difference->more_runs =
          more_runs(sizes_of(*compared, *difference), share / static_cast<double>(family.comparisons));
    }
    if (const auto within = same_within(*compared, *difference)) {
      difference->word = DifferenceClass::kSame;
      difference->within = *within;
    }
  }
  return family;
}

std::string describe_family(const Family& family) {
  return fmt::format("{}; regressions and improvements have a false discovery rate of at most {:.0f} %.",
                     plural(family.comparisons, "comparison"), kFalseDiscoveryRate * 100);
}

}  // namespace zq::comparison
