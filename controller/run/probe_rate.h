// Chooses how often path probes are sent. They are most of an agent's CPU time during a run.
#pragma once

#include <string>

#include "controller/run/runner.h"

namespace zq {

// Probes per second and path that show whether the path is open, but measure neither loss nor delay.
inline constexpr double kSparseProbeRate = 3;
// The rate for faults that last at least kLongFault, so that 200 probes or more try to cross them on each path.
inline constexpr double kLongFaultProbeRate = 10;
inline constexpr Nanos kLongFault = std::chrono::seconds(20);

// Returns whether a condition of the experiment, or a guard in `options`, uses the signal.
[[nodiscard]] bool uses_signal(const Experiment& experiment, const RunOptions& options, const std::string& signal);

// Returns `options` with a probe rate, unless it has one. If the run only needs to know which paths are open, a large
// cluster gets kSparseProbeRate and long faults get kLongFaultProbeRate, both with a longer baseline. All other runs
// get kProbeRate.
[[nodiscard]] RunOptions with_probe_rate(RunOptions options, const Experiment& experiment, const Cluster& cluster);

}  // namespace zq
