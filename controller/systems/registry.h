// The registry of the kinds of systems: the adapters in this directory, and the system files that have been added.
// It starts with the files in data_dir()/systems. It is thread-safe, and a kind stays valid until the program ends.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "controller/systems/system_kind.h"

namespace zq {

// Adds a system file, replacing an earlier one of that name. A broken file is remembered too, so that only those who
// use its kind get the error.
Result<const SystemKind*> add_system_file(const std::string& path);
// Adds each TOML file in the folder. Fails with kInput only if the folder cannot be read.
Status add_system_folder(const std::string& folder);

// Returns every kind whose file is not broken, sorted by name.
[[nodiscard]] std::vector<const SystemKind*> system_kinds();
// Returns the kind with that name, or null.
[[nodiscard]] const SystemKind* find_kind(std::string_view name);
// Returns the kind with that name, or a kInput error: that of its file, or one that suggests the closest name.
Result<const SystemKind*> require_kind(std::string_view name);
// Returns the kinds in the form that the parsers of cluster and experiment files need. A broken one has kAnyTraits.
[[nodiscard]] KnownKinds known_kinds();
// Traits with which every cluster file parses.
inline constexpr SystemTraits kAnyTraits{.scheduler = true};

// Creates the adapter for a system. Fails with kInput for an unknown kind or invalid options.
Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system);

}  // namespace zq
