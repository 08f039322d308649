#include "results/compare/warnings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"

namespace zq::comparison {
namespace {

// Warns if one group of runs entirely preceded the next, because a change over time would look like a difference.
void warn_of_order(ComparedExperiment& experiment) {
  std::optional<std::size_t> before;
  std::vector<std::string> orders;
  for (std::size_t side = 0; side < experiment.sides.size(); ++side) {
    const std::vector<RunRecord>& runs = experiment.sides[side].runs;
    if (runs.empty()) continue;
    if (before) {
      const std::vector<RunRecord>& others = experiment.sides[*before].runs;
      if (others.back().started_wall_ns < runs.front().started_wall_ns) {
        orders.push_back(fmt::format("{} ran before {}", letter(*before), letter(side)));
      } else if (runs.back().started_wall_ns < others.front().started_wall_ns) {
        orders.push_back(fmt::format("{} ran before {}", letter(side), letter(*before)));
      }
    }
    before = side;
  }
  if (orders.empty()) return;
  experiment.warnings.push_back(
      fmt::format("{}, so the difference may be due to a change over time. Interleave the runs, "
                  "as in A B B A.",
                  fmt::join(orders, ", ")));
}

void warn_of_clusters(ComparedExperiment& experiment) {
  std::vector<std::string> names;
  std::set<std::string> different;
  for (std::size_t side = 0; side < experiment.sides.size(); ++side) {
    if (experiment.sides[side].runs.empty()) continue;
    const std::string& cluster = experiment.sides[side].runs.front().cluster_name;
    names.push_back(fmt::format("{} on {}", letter(side), cluster));
    different.insert(cluster);
  }
  if (different.size() < 2) return;
  experiment.warnings.push_back(fmt::format("The runs used different clusters: {}.", fmt::join(names, ", ")));
}

// Adds the warning `what`, with the number of affected runs (`list`) in each compared group, unless there are none.
void warn_of_runs(ComparedExperiment& experiment, std::vector<RunId> Side::* list, std::string_view what) {
  std::vector<std::string> counts;
  for (std::size_t i = 0; i < experiment.sides.size(); ++i) {
    const std::vector<RunId>& runs = experiment.sides[i].*list;
    if (!runs.empty()) counts.push_back(fmt::format("{} of {}", plural(runs.size(), "run"), letter(i)));
  }
  if (counts.empty()) return;
  experiment.warnings.push_back(fmt::format("{}: {}.", fmt::join(counts, " and "), what));
}

// Warns if a measurement that regressed or improved also drifted from run to run within one group of runs.
void warn_of_drift(ComparedExperiment& experiment) {
  for (const ComparedQuantity& compared : experiment.quantities) {
    const bool significant = std::ranges::any_of(compared.differences, &Difference::is_significant);
    if (!significant || compared.quantity.yes_or_no) continue;
    for (std::size_t side = 0; side < compared.sides.size(); ++side) {
      std::vector<std::vector<double>> in_order;
      for (const Value& value : compared.sides[side]) {
        if (value.value) in_order.push_back({*value.value});
      }
      if (in_order.size() < 2) continue;
      const Probability probability = trend(in_order);
      if (probability.either() > kFalseDiscoveryRate) continue;
      experiment.warnings.push_back(fmt::format(
          "Within {}, \"{}\" {} from run to run (p = {:.2g}), so something besides the compared change affects it.",
          letter(side), compared.quantity.title, probability.above < probability.below ? "rose" : "fell",
          probability.either()));
    }
  }
}

// Returns whether the last two groups of runs (sides) are large enough for differences to be significant. A quantity
// that most runs lack does not count, because it would keep every comparison undecided.
bool has_enough_runs(const ComparedExperiment& experiment) {
  bool any = false;
  for (const ComparedQuantity& quantity : experiment.quantities) {
    for (const Difference& difference : quantity.differences) {
      if (difference.trend || difference.to + 1 < experiment.sides.size()) continue;
      const auto is_common = [&](std::size_t side) {
        return 2 * quantity.summaries[side].runs > experiment.sides[side].runs.size();
      };
      if (difference.word != DifferenceClass::kTooFewRuns) {
        any = any || difference.more_runs == 0;
      } else if (is_common(difference.from) || is_common(difference.to)) {
        return false;
      }
    }
  }
  return any;
}

// Returns whether an expectation or invariant fails more often than before, though not yet significantly.
bool may_fail_more(const ComparedQuantity& compared) {
  constexpr double kSuspicious = 0.125;  // the p-value of three failures that are all on one side
  return compared.quantity.yes_or_no && std::ranges::any_of(compared.differences, [](const Difference& difference) {
           return difference.word == DifferenceClass::kNoEvidence && difference.probability.above < kSuspicious;
         });
}

}  // namespace

void add_warnings(ComparedExperiment& experiment) {
  warn_of_clusters(experiment);
  warn_of_order(experiment);
  warn_of_drift(experiment);
  warn_of_runs(experiment, &Side::judged_again,
               "judged again by `zonequake judge`. If it used another `for` duration in an expectation, that alone may "
               "explain different verdicts");
  warn_of_runs(experiment, &Side::ended_early,
               "a phase ended early. Quantities that depend on the fault's duration are "
               "unknown for them, and they recovered from a shorter fault");
}

std::vector<std::string> doubts_about(const ComparedExperiment& experiment) {
  std::vector<std::string> doubts;
  if (std::ranges::any_of(experiment.quantities, may_fail_more))
    doubts.emplace_back("failures became more frequent, but it takes more runs to rule out chance");
  for (std::size_t i = 0; i < experiment.sides.size(); ++i) {
    const Side& side = experiment.sides[i];
    // Only the last group of runs must include the experiment; an earlier group may predate it.
    const bool is_needed = i + 1 == experiment.sides.size() || !side.left_out.empty();
    if (side.runs.empty() && is_needed) doubts.push_back(letter(i) + " has no usable run");
    const auto open = std::ranges::count(side.runs, RunVerdict::kInconclusive, &RunRecord::verdict);
    if (i > 0 && 2 * open > std::ssize(side.runs))
      doubts.push_back(fmt::format("most runs of {} are inconclusive", letter(i)));
    // Aborted runs of the first group (the baseline) need no warning: leaving them out cannot hide a regression.
    if (i > 0 && side.ended_by_limit > 0) {
      doubts.push_back(
          fmt::format("a safety condition (abort_if or a game day's guard) ended {} of {}, and only the remaining runs "
                      "are compared",
                      plural(side.ended_by_limit, "run"), letter(i)));
    }
  }
  if (doubts.empty() && experiment.sides.size() != 1 && !has_enough_runs(experiment)) {
    doubts.emplace_back("there are too few runs to show a significant difference");
  }
  std::vector<std::string> lost;
  for (const ComparedQuantity& compared : experiment.quantities) {
    if (compared.is_lost()) add_once(lost, fmt::format("\"{}\"", compared.quantity.title));
  }
  if (!lost.empty()) {
    doubts.push_back(fmt::format("measured in one group of runs, but in no run of another: {}", fmt::join(lost, ", ")));
  }
  for (const std::string& title : experiment.judged_differently) {
    doubts.push_back(
        fmt::format("\"{}\" is not compared because its definition differs between the runs; judge them all "
                    "with the same experiment file",
                    title));
  }
  return doubts;
}

}  // namespace zq::comparison
