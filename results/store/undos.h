// Finds the hooks that an interrupted run did not undo.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "results/store/store.h"

namespace zq {

// Returns a sentence for each fault step that began and was not undone. The sentence includes the undo command.
Result<std::vector<std::string>> undos_due(const Store& store, RunId run);

}  // namespace zq
