// The rules for failures in which no request waits for a lost server: the survivors are there, but do not do the work.
#pragma once

#include "results/diagnosis/diagnosis.h"
#include "results/diagnosis/log_clues.h"
#include "results/records/requests.h"

namespace zq {

// Returns the suspects with those survivors added, unless the first has evidence and so needs no further explanation.
// `failures` are examples of the failed requests.
[[nodiscard]] std::vector<Suspect> with_failing_survivors(const FailureScene& scene, const LogClues& clues,
                                                          std::span<const FailedRequest> failures,
                                                          std::vector<Suspect> suspects);

}  // namespace zq
