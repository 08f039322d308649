// The statistics of an objective: whether too many requests failed in some time, and when there was an outage.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "results/verdict/services/objective.h"

namespace zq {

// A time in slots, which last kRequestInterval and count from the start of a stage. Empty unless from < until.
struct SlotRange {
  std::size_t from = 0, until = 0;
};

// Returns the number of whole slots in a duration; 0 if it is negative.
[[nodiscard]] std::size_t slots_in(Nanos duration);
[[nodiscard]] Nanos length_of_slots(std::size_t slots);

// An outage is over after this much health.
inline constexpr Nanos kHealthAfterOutage = std::chrono::seconds(5);

struct ServiceOutage : SlotRange {
  bool is_over = false;  // enough health followed it to call that a recovery
};

class RequestCounts {
 public:
  // `groups` has the same number of slots for each group of clients. A range must not go beyond them.
  RequestCounts(std::vector<std::vector<RequestCount>> groups, double success);

  [[nodiscard]] RequestCount total(SlotRange range) const;
  // Returns whether the failed share of all requests is too high, or a group fails its binomial test.
  [[nodiscard]] bool misses(SlotRange range) const;
  [[nodiscard]] bool group_misses(std::size_t group, SlotRange range) const;
  // Returns whether the failures are allowed. With only a few requests, a range may neither hold nor miss.
  [[nodiscard]] bool holds(SlotRange range) const;
  // Returns whether the range would miss even if successes filled it up to this many requests.
  [[nodiscard]] bool misses_among(SlotRange range, double requests) const;
  [[nodiscard]] bool each_group_succeeds(SlotRange range) const;

  // An outage begins with failures that are too dense for chance, and lasts until a stretch of health follows.
  [[nodiscard]] std::optional<ServiceOutage> first_outage(SlotRange range) const;

 private:
  [[nodiscard]] RequestCount of_group(std::size_t group, SlotRange range) const;
  [[nodiscard]] bool exceeds(RequestCount count) const;
  // Returns whether a service that just meets its objective has so many failures with less than this probability.
  [[nodiscard]] bool is_unlikely(RequestCount count, double probability) const;
  [[nodiscard]] bool is_unlikely_anywhere(SlotRange range, double probability) const;
  [[nodiscard]] ServiceOutage follow_outage(SlotRange outage, std::size_t end) const;

  std::vector<std::vector<RequestCount>> sums_;  // by group, of the slots before each index
  double allowed_;                               // the share that may fail
};

}  // namespace zq
