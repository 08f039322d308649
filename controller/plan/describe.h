// A plan for people.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "controller/plan/plan.h"

namespace zq {

[[nodiscard]] std::string describe_plan(const Plan& plan, const Cluster& cluster,
                                        const Experiment& experiment);

// Its lines about the blast radius. `pairs_total` 0: without those about pairs.
[[nodiscard]] std::string describe_radius(const BlastRadius& blast, const Cluster& cluster);

// Expectations that can hold but never be refuted, a sentence each: the run's record ends before their
// bound `within`. Those whose timers are not among `timers` (seconds) are left out.
[[nodiscard]] std::vector<std::string> find_late_bounds(
    const Plan& plan, const Experiment& experiment, const std::map<std::string, double>& timers);

// Says in one line which seed random() used, and how to use it again.
[[nodiscard]] std::string describe_seed(std::uint32_t seed);

}  // namespace zq
