// Compares recorded runs: finds those that can be compared, measures them, and has the differences named.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "results/compare/comparison.h"
#include "results/store/store.h"

namespace zq::comparison {

// Runs of a side that do not count, all for the same reason: how they ended or what they ran on.
struct LeftOut {
  std::string why;  // "aborted", "short of CPU"
  std::vector<RunId> runs;
};

// The runs of one experiment that an argument means.
struct Side {
  std::vector<RunRecord> runs;  // that are compared, in order of time, without texts
  std::vector<LeftOut> left_out;
  // Of those left out. A limit picks the runs that went badly, so that the others look better than the side is.
  std::size_t ended_by_limit = 0;
  std::vector<RunId> judged_again = {}, ended_early = {};  // of those compared
};

struct ComparedExperiment {
  std::string title, caveat, path;
  std::uint64_t text = 0;        // short_hash(); the same for all runs
  std::vector<Side> sides = {};  // as Comparison::arguments; some may have no runs
  std::vector<ComparedQuantity> quantities = {};
  std::vector<std::string> judged_differently =
      {};  // titles of predictions that are left out for it
  // Sentences: what else than the side may make the difference.
  std::vector<std::string> warnings = {};
};

// An experiment that has runs on some side and cannot be compared.
struct NotCompared {
  std::string title, caveat;
  std::string why;      // a sentence without a final period
  bool is_new = false;  // only the last side ran it, so that it cannot have become worse
};

struct Comparison {
  std::vector<std::string> arguments;  // what each side was asked for by
  bool strict = false;
  std::vector<ComparedExperiment> experiments = {};
  std::vector<NotCompared> not_compared = {};
  Family family = {};
  std::size_t ended_by_limit = 0;  // runs of all sides, also of experiments that are not compared

  [[nodiscard]] bool has(Word word) const;
  // Sentences: where a regression could not have been named.
  [[nodiscard]] std::vector<std::string> doubts() const;
  [[nodiscard]] bool could_tell() const { return !experiments.empty() && doubts().empty(); }
};

// Returns why the run does not count in a comparison, such as "short of CPU"; empty if it counts.
Result<std::string> why_left_out(const Store& store, const RunRecord& run);

// "A", "B" ...: how texts call a side.
[[nodiscard]] std::string letter(std::size_t side);

// `arguments` as select_runs() reads them, the baseline first. A single one is a series: its runs are measured,
// and there are no differences. kInput where one means no run, or two mean the same.
Result<Comparison> compare_runs(const Store& store, std::span<const std::string> arguments,
                                bool strict);

}  // namespace zq::comparison
