// The one rule for a busy machine. A missed time stays undecided if a testbed or a copy has waited for a CPU for at
// least half of the time in question, or for as long as the limit was exceeded. Wrong data is never excused.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "experiments/format/expression/signal.h"
#include "results/verdict/expectations/verdict_codes.h"
#include "results/verdict/services/objective.h"

namespace zq {

struct CpuWait {
  Nanos waited{}, length{};          // in the time in question
  std::optional<Nanos> excess = {};  // by how much a limit was exceeded, if that is known
};

struct MachineDoubt {
  VerdictCode code{};
  std::string remark;  // for the end of the evidence
};

// Returns nothing if the miss stands.
[[nodiscard]] std::optional<MachineDoubt> doubt_by_busy_machine(const CpuWait& wait);

// Returns an upper bound of the time for which a testbed's processes waited for a CPU between two instants.
[[nodiscard]] Nanos waited_for_cpu(std::span<const Series> series, MonoTime from, MonoTime until);
// Applies the rule to the time between two instants.
[[nodiscard]] bool was_short_of_cpu(std::span<const Series> series, MonoTime from, MonoTime until);
// Returns the times of the requests at which the machine starved a testbed or its clients.
[[nodiscard]] std::set<MonoTime> times_of_starvation(std::span<const Series> series,
                                                     std::span<const RequestInterval> requests);

// Applies the rule to each failed request of a missed stage, and leaves the stage undecided if the others would not
// make it miss. The result keeps its `miss`.
void doubt_starved_stage(std::span<const Series> series, std::span<const RequestInterval> requests,
                         const PlannedService& service,
                         const std::function<bool(const std::vector<RequestInterval>&)>& is_missed_with,
                         StageResult& result);

}  // namespace zq
