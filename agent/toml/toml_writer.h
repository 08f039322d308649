// Prints TOML.
#pragma once

#include <string>
#include <string_view>

#include "agent/toml/toml_document.h"

namespace zq {

// Returns the text as a TOML string, with quotes and escapes.
[[nodiscard]] std::string toml_string(std::string_view text);

// Returns the text of a file that parses to `document`, which must be a table without dates. Keys keep their order,
// except that those of tables come after the others.
[[nodiscard]] std::string toml_text(const TomlValue& document);

}  // namespace zq
