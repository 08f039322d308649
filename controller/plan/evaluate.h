// Evaluates an experiment's durations, which may depend on the live cluster's time bounds, such as election_max.
#pragma once

#include <map>
#include <set>
#include <string>

#include "agent/base/error.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/expression.h"

namespace zq {

// Returns the value in seconds. Fails with kInput for an unknown variable, a signal, or a result that is not finite.
Result<double> evaluate_number(const Expression& expression, const std::map<std::string, double>& variables);

// Looks up bounds, in seconds. Those of `owner`, a system or an app, go before those of the whole cluster.
struct BoundLookup {
  const std::map<std::string, double>& variables;
  std::string owner = {};

  double operator()(const std::string& name, double otherwise = 0) const {
    for (const std::string& key : {owner + "." + name, name}) {
      if (variables.contains(key)) return variables.at(key);
    }
    return otherwise;
  }
};

// Returns the names of the time bounds (such as election_max) that `lasts` and `within` use in the experiment.
[[nodiscard]] std::set<std::string> bounds_of(const Experiment& experiment);
// The variable for the number of app instances that will find no capacity. A run computes it from the scheduler's
// facts.
inline constexpr const char* kPredictedWaiting = "predicted_waiting";
// The number of lost instances that the scheduler will try to replace, whether or not they fit.
inline constexpr const char* kPredictedReplacements = "predicted_replacements";
// Returns whether a condition has one of those two.
[[nodiscard]] bool uses_predicted_counts(const Experiment& experiment);

// Fails with kInput, and gives each file position, if `lasts` or `within` uses a name that is not in `variables`.
Status check_times(const Experiment& experiment, const std::map<std::string, double>& variables);

}  // namespace zq
