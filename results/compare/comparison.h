// Finds the statistically significant differences between sides (groups of runs). It caps times at a common limit,
// applies exact rank-sum tests, ignores differences that are too small to matter, and controls the false discovery rate
// over all comparisons of the report.
//
// This folder compares runs and their failures for `zonequake compare` and `run --variant`, and has the release check.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "results/compare/quantities.h"
#include "results/compare/statistics.h"

namespace zq::comparison {

// The class of a difference, the most important first. kSame is shown to be small; kNoEvidence may still be large.
enum class DifferenceClass { kRegression, kImprovement, kSame, kNoEvidence, kTooFewRuns };
[[nodiscard]] std::string_view to_string(DifferenceClass word);

// Summary statistics of one measured quantity in one group of runs.
struct Summary {
  std::size_t runs = 0;        // runs with a result
  std::size_t unknown = 0;     // runs without one
  std::size_t not_within = 0;  // runs in which the timed event had not happened by the time limit
  std::size_t unended = 0;     // runs that ended while the timed condition still held
  // A run whose event had not happened by the time limit counts with that limit. All are empty if there are no runs.
  std::optional<double> median, least, most, lower_quartile, upper_quartile;
};

// Marks the estimates whose true value may be farther from 0, because some times were capped at the time limit.
struct AtLeast {
  bool median = false, low = false, high = false;
};

// The difference in one measurement between two groups of runs (sides), or its trend over several groups.
struct Difference {
  std::size_t from = 0, to = 0;  // indices of sides
  bool trend = false;            // a trend over several groups of runs, not just two
  Probability probability = {};
  double p = 1;  // the p-value before adjustment; 1 if the difference is too small to matter
  // The p-value adjusted for all comparisons. It is empty if there are too few runs, or all values are equal.
  std::optional<double> adjusted = {};
  Shift shift = {};  // estimate of `to` minus `from`; for an expectation, of its failure rate
  AtLeast at_least = {};
  DifferenceClass word = DifferenceClass::kNoEvidence;
  std::size_t more_runs = 0;  // further runs per compared group needed to reach significance
  double within = 0;          // for kSame: bounds the confidence interval and the extremes' differences

  [[nodiscard]] bool is_significant() const {
    return word == DifferenceClass::kRegression || word == DifferenceClass::kImprovement;
  }
};

struct ComparedQuantity {
  Quantity quantity;
  std::vector<std::vector<Value>> sides;  // as in QuantityValues
  std::optional<double> limit = {};       // seconds; a later event counts as not having happened
  std::vector<Summary> summaries = {};
  // One for each pair of adjacent groups of runs. With more than two groups, the trend over all of them comes last.
  std::vector<Difference> differences = {};

  // Returns whether a group of runs lacks data that another has: for an expectation that was decided in another group,
  // or for a value that was measured in most runs of an earlier group.
  [[nodiscard]] bool is_lost() const;
};

// Counts the comparisons of a report, which share one false discovery rate.
struct Family {
  std::size_t comparisons = 0;
  std::size_t tested = 0;  // comparisons that could have been significant
  std::size_t significant = 0;
};

// Computes the differences; classify_differences() classifies them.
[[nodiscard]] ComparedQuantity compare_sides(QuantityValues values);

// Sets the `word` of every difference of a report to its class, such as regression or improvement.
Family classify_differences(std::span<ComparedQuantity* const> report);

// Returns a sentence with the number of comparisons and the false discovery rate.
[[nodiscard]] std::string describe_family(const Family& family);

}  // namespace zq::comparison
