// The rules that follow a request from the client inwards, to the first program that has stopped doing its part. Each
// takes the suspects so far, and returns them in their new order.
#pragma once

#include "results/diagnosis/diagnosis.h"
#include "results/diagnosis/log_clues.h"

namespace zq {

// Adds a store that has lost at least half of its members, after the first suspect in front of it.
[[nodiscard]] std::vector<Suspect> with_lost_quorum(const FailureScene& scene, const LogClues& clues,
                                                    std::vector<Suspect> suspects);

// Adds the surviving servers that their balancer no longer uses, unless a suspect shows why they cannot serve.
[[nodiscard]] std::vector<Suspect> with_ejected_servers(const FailureScene& scene, std::vector<Suspect> suspects);

// Adds instances that have exited. If none of their kind is left, they come first, and hide what is behind them.
[[nodiscard]] std::vector<Suspect> with_exit_first(const FailureScene& scene, const Suspect& exited,
                                                   std::vector<Suspect> suspects);

}  // namespace zq
