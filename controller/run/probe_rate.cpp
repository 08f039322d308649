#include "controller/run/probe_rate.h"

#include <algorithm>

#include "agent/base/enough_probes.h"
#include "agent/base/list.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/groups.h"
#include "controller/run/signals/path_signals.h"

namespace zq {
namespace {

bool needs_many_probes(const Phase& phase) {
  return std::ranges::any_of(phase.faults, [](const Fault& fault) {
    return fault.kind == FaultKind::kImpair || fault.period > Nanos{0} || fault.scope.larger_than > 0;
  });
}

// The bounds have not been read yet, so they count as zero.
bool may_have_short_fault(const Phase& phase) {
  if (phase.faults.empty()) return false;
  if (phase.until || phase.lasts.empty()) return true;
  std::map<std::string, double> bounds;
  for (const std::string& name : phase.lasts.variables()) bounds[name] = 0;
  const double seconds = evaluate_number(phase.lasts, bounds).value_or(0);
  return std::ranges::any_of(phase.faults, [&](const Fault& fault) {
    return (fault.lasts ? to_seconds(*fault.lasts) : seconds - to_seconds(fault.after)) < to_seconds(kLongFault);
  });
}

double choose_probe_rate(const RunOptions& options, const Experiment& experiment, const Cluster& cluster) {
  if (std::ranges::any_of(experiment.phases, needs_many_probes) ||
      uses_signal(experiment, options, kPathSignals[PathValue::kLoss]) ||
      uses_signal(experiment, options, kPathSignals[PathValue::kRtt])) {
    return kProbeRate;
  }
  if (cluster.nodes.size() >= kSparseProbesFrom) return kSparseProbeRate;
  // Among few probes, the loss of an emulated link could look like a broken path.
  if (cluster.testbed && !cluster.testbed->links.empty()) return kProbeRate;
  const bool has_faults =
      std::ranges::any_of(experiment.phases, [](const Phase& phase) { return !phase.faults.empty(); });
  return has_faults && std::ranges::none_of(experiment.phases, may_have_short_fault) ? kLongFaultProbeRate : kProbeRate;
}

}  // namespace

bool uses_signal(const Experiment& experiment, const RunOptions& options, const std::string& signal) {
  const auto uses = [&](const Expression* condition) { return contains(condition->signals(), signal); };
  return std::ranges::any_of(experiment.conditions(), uses) ||
         std::ranges::any_of(options.guards, [&](const GameDayGuard& guard) { return uses(&guard.holds); });
}

RunOptions with_probe_rate(RunOptions options, const Experiment& experiment, const Cluster& cluster) {
  if (options.arm.probe_rate) return options;
  const double rate = choose_probe_rate(options, experiment, cluster);
  options.arm.probe_rate = rate;
  if (rate < kProbeRate) {
    // With fewer probes before the fault, the agents could not check that they pass the gate exactly once.
    options.pace.paths_before = std::max(options.pace.paths_before, from_seconds(1 + kEnoughProbes / rate));
  }
  return options;
}

}  // namespace zq
