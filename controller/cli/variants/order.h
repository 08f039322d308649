// Decides which run of `zonequake run --variant` comes next, and estimates the remaining time. It does no I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// Orders the runs as A B B A A B ..., so that a drift over time affects all variants alike. A run that does not count
// is replaced at once.
class VariantOrder {
 public:
  // An experiment is abandoned after this many successive runs on one variant that do not count.
  static constexpr std::size_t kMostTries = 3;

  // The indices of an experiment and of the variant to run it on.
  struct Turn {
    std::size_t experiment = 0, variant = 0;
  };

  // Each experiment needs `repeat` runs that count on each variant.
  VariantOrder(std::size_t experiments, std::size_t variants, std::size_t repeat);

  // Returns the next run, or nothing if all experiments are complete or abandoned.
  [[nodiscard]] std::optional<Turn> next() const;
  void add(Turn turn, bool counts, Nanos took);

  [[nodiscard]] bool is_abandoned(std::size_t experiment) const;
  // Returns the number of requested runs, and how many of them are done.
  [[nodiscard]] std::size_t requested() const;
  [[nodiscard]] std::size_t done() const;
  // Returns the estimated time for the missing runs and their replacements, or nothing before a run has counted.
  [[nodiscard]] std::optional<Nanos> time_left() const;

 private:
  struct Progress {
    std::size_t counted = 0;
    std::size_t tries = 0;  // runs since the last one that counted
    Nanos spent{};
  };
  std::vector<std::vector<Progress>> progress_;  // by experiment, then by variant
  std::size_t variants_, repeat_;
};

}  // namespace zq
