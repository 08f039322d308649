// The operators `eventually` and `once`, as judge.h defines them. Private to the judge.
#pragma once

#include "agent/base/time.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/expectations/timeline.h"

namespace zq {

// Judges an `eventually` or `once` expectation. Its deadline `within` counts from the start of its first phase.
[[nodiscard]] Verdict judge_bounded(const Timeline& timeline, const Expectation& expectation, Nanos within);

}  // namespace zq
