// Formats a plan as text for `zonequake plan`.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "controller/plan/plan.h"

namespace zq {

[[nodiscard]] std::string describe_plan(const Plan& plan, const Cluster& cluster, const Experiment& experiment);

// Returns the lines about the blast radius. The line about node pairs is omitted if `pairs_total` is 0.
[[nodiscard]] std::string describe_radius(const BlastRadius& blast, const Cluster& cluster);

// Returns a warning for each expectation that cannot be refuted because the run ends before its bound `within`. It
// skips expectations that use a bound missing from `bounds`, whose values are in seconds.
[[nodiscard]] std::vector<std::string> find_late_bounds(const Plan& plan, const Experiment& experiment,
                                                        const std::map<std::string, double>& bounds);

// Returns one line with the seed that random() used, and how to use it again.
[[nodiscard]] std::string describe_seed(std::uint32_t seed);

}  // namespace zq
