// Judges a run that went on without some nodes (JudgeContext::lost_nodes). Private to the judge.
//
// Their series are unknown from the loss on. An expectation that this leaves undecided is confirmed only if it holds in
// both of these cases:
// - without those series, so that a lost node confirms nothing;
// - with each of them staying at the last value that it had in the window, so that a loss ends no violation. For
//   `always` and `never`, a value from before the window counts too.
// A verdict that is decided in spite of the unknown series stands, unless the second case contradicts it.
#pragma once

#include <span>
#include <vector>

#include "results/verdict/expectations/judge.h"

namespace zq {

// Returns whether the series is from or about a lost node, and has no data at that instant.
[[nodiscard]] bool has_departed(const Series& series, const JudgeContext& context, MonoTime at);

// Copies the series that the expectation reads. One that has departed keeps its last value to the end of the run if
// that was queried from `since` on, and is otherwise left out.
[[nodiscard]] std::vector<Series> remaining_series(const Expectation& expectation, const JudgeContext& context,
                                                   std::span<const Series> series, MonoTime since);

}  // namespace zq
