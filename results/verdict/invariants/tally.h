// Counts the values of several series at each instant, and finds the time ranges in which a count passes a test.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/expression/signal.h"

namespace zq {

struct Stretch {
  MonoTime from, until;

  [[nodiscard]] Nanos length() const { return until - from; }
  [[nodiscard]] bool has(MonoTime time) const { return from <= time && time < until; }
};
using Stretches = std::vector<Stretch>;
[[nodiscard]] Nanos total(const Stretches& stretches);
// Returns the parts of the time ranges that lie outside of `gap`.
[[nodiscard]] Stretches without(const Stretches& stretches, Stretch gap);

// How many time series are positive, zero or unknown at one instant. A series counts from its first sample on.
struct Tally {
  int positive = 0, zero = 0, unknown = 0;
  double sum = 0;

  [[nodiscard]] int known() const { return positive + zero; }
};

class TallyLine {
 public:
  // With `zero_lasts`, a series that was 0 stays 0 when it has no data, like an instance that has exited. The
  // series must outlive this object.
  TallyLine(const std::vector<const Series*>& group, bool zero_lasts);

  [[nodiscard]] Tally at(MonoTime time) const;
  // Returns the stretches inside `within` in which `test` holds for longer than `shortest`, in order.
  [[nodiscard]] Stretches where(const std::function<bool(const Tally&)>& test, Stretch within, Nanos shortest) const;

  // Like where(), but only the stretches in which the observations that pass the test certainly overlap. A value was
  // true at some time between the start of its query and the reply, and the clocks differ by up to `uncertainty`.
  [[nodiscard]] Stretches where_certain(const std::function<bool(const Tally&)>& test, Stretch within, Nanos shortest,
                                        Nanos uncertainty) const;

 private:
  [[nodiscard]] Tally certain_at(MonoTime time, Nanos uncertainty) const;

  std::vector<const Series*> group_;
  std::map<MonoTime, Tally> steps_;  // Each tally holds until the next key's time.
};

// These return whether any series is positive, or zero.
[[nodiscard]] bool is_up(const Tally& now);
[[nodiscard]] bool is_down(const Tally& now);
// Returns the stretches inside `within` in which one series passes the test.
[[nodiscard]] Stretches where(const Series& series, bool (*test)(const Tally&), Stretch within);
// Returns the instants at which a counter was first seen with a higher value.
[[nodiscard]] std::vector<MonoTime> rises(const Series& series);

}  // namespace zq
