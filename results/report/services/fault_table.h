// Lays out the runs of `zonequake survive` as one table of faults by places, and groups those that have one cause.
#pragma once

#include "results/report/services/survival.h"

namespace zq {

// Returns the worst that the run has shown, in a few words: "ok after 2.9 s", "31% failed", "4 writes lost". The cell
// has no title.
[[nodiscard]] Table::Cell cell_of_run(const SurvivalRun& run);

// A cell has the worst of the runs of its step. The notes say why steps were left out.
[[nodiscard]] SurvivalTable table_of_faults(const Survival& survival);

struct RunGroup {
  std::string title;         // "Run 4, lossy in zone a (likewise lossy in b and c; gray in a)"
  const SurvivalRun* first;  // points into the Survival; its notes and suspects stand for all
};
// With one fault, each run is a group. With several, runs share one if they have the same first suspect, or without a
// suspect the same notes apart from their numbers.
[[nodiscard]] std::vector<RunGroup> runs_by_cause(const Survival& survival);

}  // namespace zq
