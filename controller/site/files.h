// File and directory helpers that return errors instead of throwing.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"

namespace zq::testbed {

[[nodiscard]] bool path_exists(const std::string& path);
Status make_directories(const std::string& path);
// Writes a file atomically, so readers never see a partial file. Creates its directory if needed.
Status write_file(const std::string& path, std::string_view content);
// Returns the sorted names in a directory; empty if the directory does not exist.
std::vector<std::string> list_directory(const std::string& path);
// Removes a directory tree. Succeeds if it does not exist, and fails if anything is mounted below it.
Status remove_tree(const std::string& path);
// Removes the directory if it exists and is empty.
void remove_if_empty(const std::string& path);
// Returns the first and last lines of a log's last MiB as "line | ... | line", for error messages.
std::string excerpt_of(const std::string& path);
// Copies the end of each FOLDER/*.log in a testbed's directory to the same place below `to`, as far as it can. The
// copies are redacted plain text. Returns whether it has copied anything.
bool copy_logs(const std::string& from, const std::string& to);

// Returns the mount points at or below the path in the calling thread's mount namespace, the newest first.
std::vector<std::string> mounts_below(const std::string& path);
// Lazily unmounts everything at or below the path.
Status unmount_below(const std::string& path);

}  // namespace zq::testbed
