// Says in words why a condition on the systems' signals does not hold.
#pragma once

#include <map>

#include "results/verdict/expectations/judge.h"

namespace zq {

// Returns a clause such as "the scheduler on m1 accepts no update (m1: HTTP status 500)". It is empty unless the
// condition compares one aggregate of a built-in signal. `errors` are by the position in `series`.
[[nodiscard]] std::string describe_unmet(const Expression& condition, const JudgeContext& context,
                                         std::span<const Series> series, MonoTime at,
                                         const std::map<std::size_t, std::string>& errors);

}  // namespace zq
