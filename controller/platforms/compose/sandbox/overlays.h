// Gives a copy its own version of the user's files and folders. The kernel's overlay file system reads the user's, and
// keeps each change apart, so a large folder costs no time.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq::compose {

// Returns the folder in `storage` below which each path appears under its own name, as in VIEW/home/me/data.
[[nodiscard]] std::string view_in(const std::string& storage);

// Makes each of HostPaths::overlaid appear in that view, with the file systems that are mounted below it. A missing one
// becomes an empty folder. Fails with kKernel. In any case, unmount everything below `storage`, and then remove it.
Status mount_overlays(const std::vector<std::string>& paths, const std::string& storage);

}  // namespace zq::compose
