// A comparison for programs, and for reports that draw it.
#pragma once

#include <string>

#include "results/compare/compared_runs.h"

namespace zq::comparison {

// Everything that is known, the values of each run included. Sides are called by their letters:
//
//   sides           [{side: "A", argument: "release=6"}]
//   comparisons, tested, named, promise, strict
//   doubts          [sentence]: where a regression could not have been named
//   ended_by_limit  how many runs abort_if or a guard ended
//   experiments     [{title, caveat, path, text, warnings, sides, quantities}]
//     sides         [{side, runs: [{id, started, verdict, cluster, labels, versions}],
//                     left_out: [{why, runs: [id]}]}]
//     quantities    [{id, title, unit, definition, prediction, worse: "more" | "less" | "either",
//                     smallest_relevant, limit, sides, differences}]
//       sides       [{side, runs, unknown, not_within, median, least, most, lower_quartile,
//                     upper_quartile, values: [{run, value, not_within, not_ended}]}]
//       differences [{from, to, trend, word, p..., shift, low, high, level, at_least, more_runs}]
//   not_compared    [{title, caveat, why}]
//
// The value of a prediction (`prediction`) is 0 where it came true and 1 where it did not. What has neither
// value nor not_within is unknown. What has not_ended lasted at least as long as its value.
[[nodiscard]] std::string comparison_json(const Comparison& comparison);

}  // namespace zq::comparison
