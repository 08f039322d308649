// Finds the words with which a recorded page confirms a write, since its error page may have the status 200 too.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "experiments/format/recording/recording.h"

namespace zq::recording {

// Returns the first phrase in the response to `exchanges[write]` that no other response has, such as "Group added". It
// has none of the `typed` texts.
[[nodiscard]] std::optional<std::string> confirmation_of(std::span<const Exchange> exchanges, std::size_t write,
                                                         std::span<const std::string> typed);

}  // namespace zq::recording
