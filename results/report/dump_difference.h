// Compares two dumps of a node's network configuration.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace zq {

// Returns "- LINE" for each line that only `before` has, then "+ LINE" for each line that only `after` has, sorted.
// Duplicate lines are counted. The result is empty if the dumps have the same lines in any order.
[[nodiscard]] std::vector<std::string> dump_difference(std::string_view before, std::string_view after);

}  // namespace zq
