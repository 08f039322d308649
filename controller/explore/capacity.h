// The search of `zonequake explore limits` for spare capacity: the highest rate that a service sustains with all zones,
// and without each.
#pragma once

#include "controller/explore/ladder.h"

namespace zq::explore {

// The name of this search, beside those of dimensions().
inline constexpr const char* kRateDimension = "rate";

// The rates of a service in one state of the cluster. Like all rates here, they are as in its key `rate`.
struct Capacity {
  // What prevents a higher rate.
  enum class Limit {
    kObjective,  // a service missed it
    kCpu,        // of the one machine that runs the testbed and the clients
    kUndecided,  // the runs were, for another reason
    kMaximum,    // no higher rate was tried
  };

  std::string without;  // "zone a"; empty if nothing is lost
  Ladder ladder;

  [[nodiscard]] std::optional<double> sustained() const;
  // Returns the lowest point that was not served, or null.
  [[nodiscard]] const LadderPoint* excess() const;
  [[nodiscard]] Limit limit() const;
};

struct CapacitySearch {
  PlannedService service;  // at its usual rate
  double most = 0;
  std::string level;                 // "zone" or "region"
  std::vector<SurviveStep> losses;   // `isolate` in each place
  std::vector<Capacity> found = {};  // with all places first; it has the points so far even after an error

  // Fails with kInput if the service is unknown or ambiguous, or a real cluster has no `most`, and like survive_steps()
  // and make_plan(). `service` may be empty if there is only one.
  static Result<CapacitySearch> plan(const Cluster& cluster, const std::string& service, std::optional<double> most,
                                     bool regions);

  // Returns the lines that a user consents to.
  [[nodiscard]] std::string intent() const;
  // Takes each limit to be the only one, so it tries no rate above one that failed. Fails like Lab::run(), and with
  // kUnavailable if the service does not serve its usual rate again after an overload.
  Status run(const Subject& subject, Lab& lab);

  [[nodiscard]] std::string sentence() const;
  [[nodiscard]] std::string text(std::size_t width, bool color) const;
  [[nodiscard]] nlohmann::json json() const;
};

}  // namespace zq::explore
