// The search of `zonequake explore limits`: up to which latency, loss or bandwidth between its sites a cluster serves
// clients.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>

#include "controller/explore/lab.h"
#include "controller/explore/subject.h"

namespace zq::explore {

// A property of links that the search worsens. Its values are in `unit`, and a rung is one that is always measured.
struct Dimension {
  std::string name, unit;
  std::string key, suffix;                                 // of the impairment in an experiment file
  std::vector<double> rungs;                               // from mild to severe
  double resolution;                                       // bisection ends at this ratio between an interval's ends
  std::vector<std::pair<std::string, double>> guide = {};  // the DC/OS guide's figures, which are rungs
};
[[nodiscard]] const std::vector<Dimension>& dimensions();

// The runs at one value of a dimension, counted by their result.
struct LadderPoint {
  double value = 0;
  std::size_t served = 0, failed = 0, undecided = 0;
  std::vector<RunId> runs = {};
  bool was_starved = false;  // see TrialRecord::was_starved

  // Returns the result of most of its decided runs, or nothing on a tie.
  [[nodiscard]] std::optional<bool> serves() const {
    return served == failed ? std::nullopt : std::optional(served > failed);
  }
};

// The measurements of one dimension.
struct Ladder {
  Dimension dimension;
  std::vector<LadderPoint> points = {};  // from mild to severe

  // Returns the pairs of decided points with different results and no decided point between them.
  [[nodiscard]] std::vector<std::pair<LadderPoint, LadderPoint>> changes() const;
  [[nodiscard]] std::string sentence() const;
  [[nodiscard]] std::string text(std::size_t width, bool color) const;
  [[nodiscard]] nlohmann::json json() const;
};

// Calls `run` until `agreeing` recorded runs at the value have the same result, or two are undecided. The ladder has
// the point even after an error.
Status measure_point(const Lab& lab, Ladder& ladder, double value, std::size_t agreeing,
                     const std::function<Status(const TrialKey&)>& run);
// Rounds a positive value, so that it can name a rung.
[[nodiscard]] double to_three_digits(double value);

// Returns the time for which each run impairs the links, and a sentence that says what serving means.
[[nodiscard]] Nanos rung_length(const Subject& subject);
[[nodiscard]] std::string criterion_of(const Subject& subject);

// Runs every rung, because harm is not monotonic, and then bisects each change. Both ends of a change need two runs
// that agree, out of three. `sides` are selectors. The ladder has the points so far even after an error.
Status climb(const Subject& subject, const std::vector<std::string>& sides, Lab& lab, Ladder& ladder);

}  // namespace zq::explore
