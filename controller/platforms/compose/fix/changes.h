// Chooses the changes with which a copy of a Compose project tries a remedy, and applies them. It does no I/O.
//
// This folder recognises client libraries, and has the changes that `--fix` tries.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <span>

#include "experiments/format/cluster/cluster.h"
#include "results/records/fix.h"

namespace zq::compose {

// Fails with kInput unless the cluster is a copy, which is all that a fix may change.
Status check_can_change(const Cluster& cluster);

// Returns the changes to try next. A need gets the setting of its library if the project can carry that, and otherwise,
// or if that is among the `tried`, what has the same effect from outside.
[[nodiscard]] std::vector<FixChange> next_changes(const Cluster& cluster, std::span<const FixNeed> needs,
                                                  std::span<const FixChange> tried);

// Returns a URL or a DSN of "KEY=VALUE" words with these settings, which replace any of the same names.
[[nodiscard]] std::string with_settings(const std::string& url, const ClientSettings& settings);

// Returns the parts of the model that the changes set, as those of a Compose override. They may have secrets.
[[nodiscard]] nlohmann::json override_of(const Cluster& cluster, std::span<const FixChange> changes);
// Merges that into the model of the cluster.
void apply_changes(std::span<const FixChange> changes, Cluster& cluster);

}  // namespace zq::compose
