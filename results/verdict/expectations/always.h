// The operators `always` and `never`, as judge.h defines them. Private to the judge.
#pragma once

#include "results/verdict/expectations/judge.h"
#include "results/verdict/expectations/timeline.h"

namespace zq {

// Judges whether an expectation's condition held throughout the phases that the expectation covers.
[[nodiscard]] Verdict judge_always(const Timeline& timeline, const Expectation& expectation);

}  // namespace zq
