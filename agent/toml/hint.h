// Helpers for error messages: "did you mean" hints, lists, and shortening of long input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

// Returns the candidate with the smallest edit distance (swapping neighbours counts as one edit), or "" if none is
// close enough to be a typo. The first candidate wins a tie. A renamed key or option is nearest to its new name.
[[nodiscard]] std::string_view nearest_name(std::string_view word, std::span<const std::string> candidates);

// Returns "; did you mean 'x'?" for a close candidate, otherwise "; CHOICE: a, b, c", or "" without candidates.
[[nodiscard]] std::string nearest_hint(std::string_view word, std::span<const std::string> candidates,
                                       std::string_view choice);

// Joins the first `shown` items, for example "a; b; and 7 more".
[[nodiscard]] std::string join_first(std::vector<std::string> all, std::size_t shown);

// Removes the middle of very long words and of a very long message, which may quote megabytes of input.
[[nodiscard]] std::string shorten(std::string message);

// Joins the items as "a, b or c".
[[nodiscard]] std::string join_or(std::span<const std::string> items);
// Joins the items as "a, b and c", or as "a, b and 7 more" if they exceed `most_parts`, which must be at least 2.
[[nodiscard]] std::string join_and(std::vector<std::string> items, std::size_t most_parts = SIZE_MAX);

}  // namespace zq
