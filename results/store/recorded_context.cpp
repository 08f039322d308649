#include "results/store/recorded_context.h"

namespace zq {

JudgeContext recorded_context(const RunRecord& run, std::span<const PhaseRecord> phases) {
  JudgeContext context;
  context.variables = run.variables;
  context.uncertainty = Nanos{run.uncertainty_ns};
  for (const PhaseRecord& phase : phases) {
    if (!phase.from_mono_ns || !phase.until_mono_ns) continue;
    context.phases.push_back(
        {.name = phase.name, .from = mono_from_ns(*phase.from_mono_ns), .until = mono_from_ns(*phase.until_mono_ns)});
  }
  return context;
}

bool ran_short_of_cpu(const RunRecord& run, std::span<const PhaseRecord> phases, std::span<const Series> series) {
  const std::vector<PhaseWindow> windows = recorded_context(run, phases).phases;
  return windows.size() > 1 && was_short_of_cpu(series, windows[1].from, windows.back().until);
}

}  // namespace zq
