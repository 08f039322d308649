#include "results/store/undos.h"

#include <fmt/format.h>

#include <algorithm>

namespace zq {

Result<std::vector<std::string>> undos_due(const Store& store, RunId run) {
  ZQ_TRY(const std::vector<ProcessRecord> steps, store.processes(run));
  std::vector<std::string> due;
  for (const ProcessRecord& step : steps) {
    if (step.undo.empty() || !step.began_mono_ns) continue;
    const bool undone = std::ranges::any_of(steps, [&](const ProcessRecord& other) {
      return other.node == step.node && other.target == step.undo && other.done_mono_ns && other.error.empty() &&
             *other.done_mono_ns >= *step.began_mono_ns;
    });
    if (undone) continue;
    due.push_back(
        fmt::format("the run did not undo its action '{}' on {}; `zonequake halt` or the next run does that with: {}",
                    step.step, step.node, step.undo));
  }
  return due;
}

}  // namespace zq
