// Compares recorded runs: groups those that are comparable, measures them, and classifies the differences.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "results/compare/comparison.h"
#include "results/compare/quantities.h"
#include "results/store/store.h"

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
  bool is_compared = true;      // other sides have runs of that experiment too
};

// Returns the failures of the runs, invariants first. It leaves `side` and `experiment` to the caller.
[[nodiscard]] std::vector<Failure> failures_of(std::span<const MeasuredRun> runs);

// Runs of one side (the runs that one argument of `compare` selects) that are excluded for the same reason.
struct ExcludedRuns {
  std::string why;  // "aborted", "short of CPU"
  std::vector<RunId> runs;
};

// The runs of one experiment that one argument of `compare` selects.
struct Side {
  std::vector<RunRecord> runs;  // the compared runs, oldest first, without file contents
  std::vector<ExcludedRuns> left_out;
  // How many runs are excluded because abort_if or a game day's guard ended them. Those are the worst runs, so the
  // remaining ones give too good a picture.
  std::size_t ended_by_limit = 0;
  std::vector<RunId> judged_again = {}, ended_early = {};  // subsets of `runs`
  // The parts of its runs' setups that some compared run lacks, such as "parameter pre_vote=false".
  std::vector<std::string> setup_differences = {};
};

struct ComparedExperiment {
  std::string title, caveat, path;
  std::uint64_t text = 0;        // short_hash() of the experiment file
  std::vector<Side> sides = {};  // the runs of each argument of `compare`; may be empty
  std::vector<ComparedQuantity> quantities = {};
  std::vector<std::string> judged_differently =
      {};  // titles of expectations that are excluded because their definitions differ
  // Sentences about other possible causes of a difference, such as different clusters.
  std::vector<std::string> warnings = {};
};

// An experiment that cannot be compared, although at least one argument of `compare` selects runs of it.
struct SkippedExperiment {
  std::string title, caveat;
  std::string why;      // a sentence without a final period
  bool is_new = false;  // only the last group of runs has it, so it cannot have regressed
};

struct Comparison {
  std::vector<std::string> arguments;  // each selects one group of runs, like "version=1.2"
  std::vector<ComparedExperiment> experiments = {};
  std::vector<SkippedExperiment> not_compared = {};
  Family family = {};
  std::size_t ended_by_limit = 0;  // runs ended by abort_if or a guard, in all experiments
  // The last group's failures come first. They include those of experiments that are not compared, and violations of
  // safety in excluded runs.
  std::vector<Failure> failures = {};
  std::vector<std::string> incomplete = {};  // why requested runs are missing; each is a doubt

  [[nodiscard]] bool has(DifferenceClass word) const;
  // Returns a sentence for each case in which a regression could not have been detected.
  [[nodiscard]] std::vector<std::string> doubts() const;
  [[nodiscard]] bool is_conclusive() const { return !experiments.empty() && doubts().empty(); }
  // Returns kFailed for a regression and, if `with_failures`, for a failure that fails a run of the last group.
  // Otherwise it returns kPassed, or kInconclusive if a regression may have been missed.
  [[nodiscard]] RunVerdict verdict(bool with_failures) const;
};

// Returns why the run does not count in a comparison, such as "short of CPU"; empty if it counts.
Result<std::string> why_left_out(const Store& store, const RunRecord& run);

// Returns the name that reports use for a compared group of runs: "A", "B" and so on.
[[nodiscard]] std::string letter(std::size_t side);

using Progress = std::function<void(std::size_t done, std::size_t all)>;

// Compares the runs that `arguments` select (see select_runs()), with the baseline first. With one argument, it only
// measures the runs. If there is a `cluster`, only its runs count. Returns kInput if an argument selects no run, or two
// select the same run. `progress` gets the numbers of the runs that are read and of all.
Result<Comparison> compare_runs(const Store& store, std::span<const std::string> arguments,
                                const std::string& cluster = {}, const Progress& progress = {});

}  // namespace zq::comparison
