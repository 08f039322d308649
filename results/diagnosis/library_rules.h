// Finds the client libraries behind a suspect, and those of their remedies that repair what was observed.
#pragma once

#include <set>

#include "results/diagnosis/diagnosis.h"

namespace zq {

// Returns nothing unless the suspect is a client with one of the known flaws. The drivers come before the libraries
// that wrap them, and there may be none.
[[nodiscard]] std::optional<FixNeed> need_of_client(const RecordedRun& recorded, const Suspect& suspect);

// Returns those of all the node's programs, for any store.
[[nodiscard]] std::set<std::string> names_of_libraries(const RecordedRun& recorded, const std::string& node);

// Returns that need for each party of the suspect.
[[nodiscard]] std::vector<FixNeed> needs_of_parties(const Suspect& suspect);

}  // namespace zq
