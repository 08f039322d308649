// Loads the files of client libraries.
#pragma once

#include <string>
#include <vector>

#include "experiments/format/library.h"

namespace zq {

// Returns the built-in ones and those at the paths, which replace any with the same file name. Fails with kInput.
Result<std::vector<LibrarySpec>> load_client_libraries(const std::vector<std::string>& paths);

}  // namespace zq
