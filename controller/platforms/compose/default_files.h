// Finds the files of a project as `docker compose` does without --file.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq::compose {

// Returns those of COMPOSE_FILE, in the environment or in the folder's .env. Without it, returns the nearest Compose
// file from the folder upwards, and its override. Fails with kInput if there is none, and like check_trusted().
Result<std::vector<std::string>> find_default_files(const std::filesystem::path& folder);

}  // namespace zq::compose
