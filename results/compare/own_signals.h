// Derives the measurements by which runs are compared from the user-defined [[signal]]s of a cluster file.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "results/compare/quantities.h"
#include "results/verdict/expectations/judge.h"

namespace zq::comparison {

// Returns whether a higher value is worse, for each signal that has exactly one of `at_most` and `at_least`.
[[nodiscard]] std::map<std::string, bool> own_directions(std::string_view cluster_text);

// Returns a signal's quantities: the time unhealthy during and after the faults, its latency, and its mean value during
// and after the faults. If `more_is_worse` is empty, any change of the value is a regression.
[[nodiscard]] std::vector<Quantity> own_quantities(const std::string& signal, std::optional<bool> more_is_worse);
// The indices in own_quantities() of the quantities that depend on the faults' duration.
inline constexpr std::array<std::size_t, 2> kOwnTotals{0, 3};

// Measures each signal's quantities, in the order of own_quantities(). The context's selection `isolated` has the zones
// that the faults partition. Their nodes are expected to fail, so they are ignored until the heal.
[[nodiscard]] std::map<std::string, std::vector<Value>> measure_own(const JudgeContext& context,
                                                                    std::span<const Series> series);

}  // namespace zq::comparison
