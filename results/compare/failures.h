// Finds what fails in a group of runs, whether or not the other groups differ in it.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "results/compare/quantities.h"

namespace zq::comparison {

// An invariant or an expectation that did not hold in some runs of one experiment on one side (group of runs).
struct Failure {
  std::string id;          // as Quantity::id
  std::string text;        // what happened in the first of `runs`
  bool fails_run = false;  // false if it is only reported, like a known deviation
  std::vector<RunId> runs = {};
  std::size_t of = 0;  // the number of runs that were searched
  std::size_t side = 0;
  std::string experiment = {};  // its title
};

// Returns the failures of the runs, invariants first. It leaves `side` and `experiment` to the caller.
[[nodiscard]] std::vector<Failure> failures_of(std::span<const MeasuredRun> runs);

}  // namespace zq::comparison
