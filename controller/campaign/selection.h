// Checks that a command runs what its --select values name.
#pragma once

#include "controller/campaign/catalogue.h"
#include "controller/campaign/series.h"

namespace zq {

// Fails with kInput if `chosen` is empty or a --select value matches none of it, so that a CI job cannot pass without
// running what it selected. The message says why the matching experiments in `unfit` cannot run on `clusters`.
Status check_all_selected_run(const std::vector<std::string>& selection, const std::vector<std::string>& clusters,
                              const std::vector<const Experiment*>& chosen, const std::vector<CatalogueEntry>& unfit);
// Repeats that check after a series, because the live cluster may have ruled out all that a value selects.
Status check_selected_ran(const std::vector<std::string>& selection, const std::vector<std::string>& clusters,
                          const RunSeries& series);

}  // namespace zq
