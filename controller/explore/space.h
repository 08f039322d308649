// The order in which a search runs trials, and how it shrinks them. The order depends only on the subject and the seed,
// so that a resumed search continues it.
#pragma once

#include "controller/explore/trial.h"

namespace zq::explore {

// Returns some thousand different trials. Several queues, such as partitions, crashes and ports, each get a share of
// the time, so that cheap and different trials come first. The seed orders the last queue, which has all other single
// steps and random sequences.
[[nodiscard]] std::vector<Trial> search_order(const Subject& subject, std::uint32_t seed);

// Returns the trials that are one simplification away: fewer steps, fewer links or nodes, a plain partition instead of
// another one, half the length.
[[nodiscard]] std::vector<Trial> smaller_than(const Subject& subject, const Trial& trial);

}  // namespace zq::explore
