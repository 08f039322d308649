// Shared definitions: expectations, quotations and parts of experiments that experiment files use by name.
// docs/experiments.md describes the format.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/toml/toml_reader.h"

namespace zq {

// Returns whether the document of an experiment file refers to definitions.
[[nodiscard]] bool uses_definitions(const TomlValue& document);

// Returns the document with every reference replaced, so that it depends on no other file. Each value keeps its
// position in the file that it comes from. Reads the files `built_in` and those in the document's key `include`. Fails
// with kInput if one is unreadable, or with the problems that it added to `report`.
Result<TomlValue> expand_definitions(TomlValue document, const std::vector<std::string>& built_in, TomlReport& report);

}  // namespace zq
