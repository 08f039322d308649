// Defines the quantities by which runs are compared: each expectation's result and measured value, and general
// quantities that do not depend on the experiment's expectations.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "results/store/store.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/invariants/invariants.h"
#include "results/verdict/services/objective.h"

namespace zq::comparison {

// The smallest relevant time difference: 10 %, and at least the resolution of queries that poll every 100 ms.
inline constexpr double kRelative = 0.1;
inline constexpr double kLeastSeconds = 0.2;

struct Quantity {
  std::string id;     // stable across comparisons
  std::string title;  // display text
  std::string unit;   // "s", "ms"; empty: a number
  std::string definition;
  bool yes_or_no = false;  // an expectation or invariant: 0 = held, 1 = did not hold
  bool more_is_worse = true;
  bool less_is_worse_too = false;  // a change in either direction is a regression
  // The smallest relevant difference is the larger of `relative` times the baseline's median and `absolute`.
  double relative = 0;
  double absolute = 0;
  bool is_invariant = false;
};

// One run's value of a compared measurement. It is unknown if both `value` and `not_within` are empty.
struct Value {
  std::optional<double> value = {};
  std::optional<double> not_within = {};  // seconds waited in vain for the timed event
  // With `not_within`: observation ended before the deadline, so the event may still have been on time. With `value`:
  // the timed condition still held when observation ended, so the value is a lower bound.
  bool record_ended = false;

  bool operator==(const Value&) const = default;
};

// The measurements by which one run is compared. The run's raw samples are too large to keep in memory.
struct MeasuredRun {
  std::vector<Check> verdicts;  // without those of invariants
  std::vector<Value> general;   // in the order of general_quantities()
  // The measurements of each user-defined [[signal]], by its name, in the order of own_quantities().
  std::map<std::string, std::vector<Value>> own = {};
  std::map<std::string, bool> more_is_worse = {};  // the result of own_directions()
  RunId id = 0;
  Invariants invariants = {};
  std::vector<Invariant> expected_invariants = {};  // those that have a verdict
  std::set<std::string> coordinators = {};          // the names of the systems of that class
  // By service, and whether a fault was in force.
  std::map<std::pair<std::string, bool>, Value> failed_requests = {};
};

// A compared measurement with its values, indexed by group of runs (side) and then by run.
struct QuantityValues {
  Quantity quantity;
  std::vector<std::vector<Value>> sides;
};

// Returns the built-in measurements, such as the time to a new leader, which do not depend on expectations.
[[nodiscard]] std::span<const Quantity> general_quantities();
// Returns the signals that general_quantities() are measured from.
[[nodiscard]] std::vector<std::string> general_signals();
// Measures a run's quantities, but leaves its verdicts empty. `zones_cut` are the zones that the faults isolate.
[[nodiscard]] MeasuredRun measure_run(JudgeContext context, const std::set<std::string>& zones_cut,
                                      std::span<const NodeRecord> nodes, std::span<const Series> series);

// Sets `failed_requests`. A number is unknown if a client that counts was not observed.
void count_failed_requests(std::span<const ServiceResult> services, MeasuredRun& run);

// Measures how long a condition held between two instants. It is unknown if data gaps exceed 10 % of it and 0.2 s.
[[nodiscard]] Value seconds_in_which(std::string_view condition, const JudgeContext& context,
                                     std::span<const Series> series, MonoTime from, MonoTime until);

// Clears the measurements that depend on the faults' duration. Call it for a run that ended its faults early.
void leave_out_totals(MeasuredRun& run);

// Returns the titles of expectations whose definition or phase differs between runs, because some runs were judged
// again with another experiment file.
[[nodiscard]] std::vector<std::string> judged_differently(std::span<const std::vector<MeasuredRun>> sides);

// Returns the comparable quantities of one experiment's runs. It omits expectations that were judged differently,
// values that measure zonequake itself, and general quantities that no run has or that duplicate an expectation's time.
[[nodiscard]] std::vector<QuantityValues> quantities_of(std::span<const std::vector<MeasuredRun>> sides);

}  // namespace zq::comparison
