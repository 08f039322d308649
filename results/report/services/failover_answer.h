// Puts the answer of `zonequake failover` into words, where they differ from those about zones.
#pragma once

#include <string>

#include "results/report/services/survival.h"

namespace zq {

// Returns "web does not recover when db fails over".
[[nodiscard]] std::string headline_of_failovers(const SurviveAnswer& answer);
// Returns "; not tested: old-primary for db", or nothing. Many read only a headline, so it must say that.
[[nodiscard]] std::string describe_untested_failovers(const SurviveAnswer& answer);

// Returns when the requests of a run with a failover work again: "0.4 s", "about 2 min, when TCP gives up".
[[nodiscard]] Table::Cell cell_of_failover(const SurvivalRun& run);

// Has a row for each run and service.
[[nodiscard]] SurvivalTable table_of_failovers(const Survival& survival);

[[nodiscard]] VerdictScope scope_of_failovers(const Survival& survival);

}  // namespace zq
