// Lays out a diagnosis together with what the repeats have shown about its suspects.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "controller/confirm/inquiry.h"

namespace zq {

// Returns whole lines of at most `width` columns.
[[nodiscard]] std::string inquiry_text(const Inquiry& inquiry, std::size_t width, bool color);
// Returns diagnosis_json() with the keys that docs/why.md lists.
[[nodiscard]] nlohmann::json inquiry_json(const Inquiry& inquiry);

}  // namespace zq
