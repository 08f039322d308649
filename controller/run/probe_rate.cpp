#include "controller/run/probe_rate.h"

#include <algorithm>

#include "agent/base/enough_probes.h"
#include "agent/base/list.h"
#include "controller/plan/groups.h"

namespace zq {
namespace {

bool needs_many_probes(const Phase& phase) {
  return std::ranges::any_of(phase.faults, [](const Fault& fault) {
    return fault.kind == FaultKind::kImpair || fault.period > Nanos{0} || fault.scope.larger_than > 0;
  });
}

}  // namespace

bool uses_signal(const Experiment& experiment, const RunOptions& options, const std::string& signal) {
  const auto uses = [&](const std::optional<Expression>& condition) {
    return condition && contains(condition->signals(), signal);
  };
  return uses(experiment.limits.abort_if) || std::ranges::any_of(experiment.steady.holds, uses) ||
         std::ranges::any_of(experiment.phases, uses, &Phase::until) ||
         std::ranges::any_of(experiment.expectations, uses, &Expectation::condition) ||
         std::ranges::any_of(options.guards, uses, &GameDayGuard::holds);
}

RunOptions with_probe_rate(RunOptions options, const Experiment& experiment, const Cluster& cluster) {
  if (options.arm.probe_rate) return options;
  const bool is_sparse = cluster.nodes.size() >= kSparseProbesFrom &&
                         std::ranges::none_of(experiment.phases, needs_many_probes) &&
                         !uses_signal(experiment, options, kPathSignals[PathValue::kLoss]) &&
                         !uses_signal(experiment, options, kPathSignals[PathValue::kRtt]);
  options.arm.probe_rate = is_sparse ? kSparseProbeRate : kProbeRate;
  if (is_sparse) {
    // With fewer probes before the fault, the agents could not check that they pass the gate exactly once.
    options.pace.paths_before = std::max(options.pace.paths_before, from_seconds(1 + kEnoughProbes / kSparseProbeRate));
  }
  return options;
}

}  // namespace zq
