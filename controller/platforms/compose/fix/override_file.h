// Writes the changes of a proven fix as a Compose override that is safe to commit.
#pragma once

#include <span>

#include "experiments/format/cluster/cluster.h"
#include "results/records/fix.h"

namespace zq::compose {

struct OverrideFile {
  std::string text;                     // empty if no file can have any of the changes
  std::vector<std::string> unset = {};  // the variables that it needs for secrets which the project has under no name
};

// Each secret becomes a reference to the variable that has it, in the project's .env or in this process.
[[nodiscard]] OverrideFile override_file(const Cluster& cluster, std::span<const FixChange> changes);

}  // namespace zq::compose
