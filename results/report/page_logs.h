// Prepares the logs of a run for its page, whose size must not grow with the cluster.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <span>

#include "results/diagnosis/diagnosis.h"
#include "results/records/logs.h"
#include "results/store/log_mask.h"

namespace zq {

// Returns `logs` of web/src/data.ts. A pattern that several nodes have appears once, with the sum of their counts. The
// patterns that a suspect quotes come first, and then the most frequent. Excerpts follow the order of their patterns.
// With kMasked, the only excerpts are those that name an error.
[[nodiscard]] nlohmann::json logs_for_page(const RecordedLogs& logs, std::span<const Diagnosis> diagnoses,
                                           LogDetail detail);

}  // namespace zq
