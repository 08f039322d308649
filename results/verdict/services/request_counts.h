// The statistics of an objective: whether too many requests failed, and when there was an outage.
#pragma once

#include "results/verdict/services/objective.h"

namespace zq {

// A time in slots, which last kRequestInterval and count from the start of a stage. Empty unless from < until.
struct SlotRange {
  std::size_t from = 0, until = 0;
};

// Returns the number of whole slots in a duration; 0 if it is negative.
[[nodiscard]] std::size_t slots_in(Nanos duration);
[[nodiscard]] Nanos length_of_slots(std::size_t slots);

// The share of the requests that may fail. No test here gets milder if a success turns into a failure.
class ErrorBudget {
 public:
  explicit ErrorBudget(const Objective& objective) : allowed_(1 - objective.success) {}

  // Returns whether the failures are within the share, or just one.
  [[nodiscard]] bool allows(RequestCount count) const;
  // Returns whether they are clearly above it. A few failures may be neither.
  [[nodiscard]] bool is_spent(RequestCount count) const;
  // Returns whether one of so many groups of requests has more failures than chance explains.
  [[nodiscard]] bool is_spent_by_group(RequestCount count, std::size_t groups) const;
  // An outage begins with failures that are too dense for chance, and lasts until the first of the successes with
  // which the share holds again.
  [[nodiscard]] std::vector<SlotRange> outages(std::span<const RequestCount> slots) const;
  // Returns the smallest number of the first slots whose failures are too dense for chance, if there is one.
  [[nodiscard]] std::optional<std::size_t> dense_start(std::span<const RequestCount> slots) const;

 private:
  [[nodiscard]] bool exceeds(RequestCount count) const;
  // Returns whether a service that just meets its objective has so many failures with less than this probability.
  [[nodiscard]] bool is_unlikely(RequestCount count, double probability) const;

  double allowed_;
};

}  // namespace zq
