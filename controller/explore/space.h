// The order in which a search runs trials, and how it shrinks them. The order depends only on the subject and the seed,
// so that shards and resumed searches agree on it.
#pragma once

#include "controller/explore/trial.h"

namespace zq::explore {

// Returns some thousand different trials: a partition of each shape; other kinds and lengths on one node; partial
// partitions with a lagging follower, and faults on a new leader; then in turn the other single steps and sequences.
[[nodiscard]] std::vector<Trial> search_order(const Subject& subject, std::uint32_t seed);

// Returns the trials that are one simplification away: fewer steps, fewer links, a plain partition, half the length.
[[nodiscard]] std::vector<Trial> smaller_than(const Subject& subject, const Trial& trial);

}  // namespace zq::explore
