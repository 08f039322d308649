// The tables of an answer of `zonequake survive` with one fault: that of the workloads, and one for each other service.
#pragma once

#include "results/report/services/survival.h"

namespace zq {

// Leaves out a service that no run has measured during a fault, and those of workloads unless they have writes.
[[nodiscard]] std::vector<SurvivalTable> tables_of_zones(const Survival& survival);

}  // namespace zq
