// Summarises in sentences what the nodes injected and counted during a run, for the ReportModel.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "results/report/run_report.h"
#include "results/verdict/proofs/proofs.h"

namespace zq {

// Returns sentences on the packets and process steps, and on each fault that is not proven.
[[nodiscard]] std::string describe_injection(const RunReport& report, std::span<const FaultProof> proofs);
// Returns sentences on whether the nodes' network configuration was restored, and sets `restored` if that is known.
[[nodiscard]] std::string describe_cleanup(const RunReport& report, std::optional<bool>& restored);

}  // namespace zq
