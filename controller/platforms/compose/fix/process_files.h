// Reads the files of a process in a container. No link in there can lead to a file of the machine.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "agent/os/file.h"

namespace zq::compose {

// All paths are as the process sees them. What cannot be read is empty, since a process may end at any time.
class ProcessFiles {
 public:
  // `folder` is that of the process in /proc.
  explicit ProcessFiles(std::filesystem::path folder);

  [[nodiscard]] std::filesystem::path executable() const { return link_in_proc("exe"); }
  [[nodiscard]] std::filesystem::path working_folder() const { return link_in_proc("cwd"); }
  [[nodiscard]] std::vector<std::string> arguments() const { return list_in_proc("cmdline"); }
  // Returns the folders in a variable such as NODE_PATH.
  [[nodiscard]] std::vector<std::filesystem::path> folders_in(const std::string& variable) const;
  // Returns the files that it has open or in its memory.
  [[nodiscard]] std::vector<std::filesystem::path> used_files() const;

  // Returns the path without links.
  [[nodiscard]] std::filesystem::path real_path(const std::filesystem::path& path) const;
  [[nodiscard]] std::vector<std::string> names_in(const std::filesystem::path& folder) const;
  // Both accept only a regular file, as opening a pipe or a device may block.
  [[nodiscard]] UniqueFd open(const std::filesystem::path& file) const;
  [[nodiscard]] std::string end_of(const std::filesystem::path& file, std::size_t most_bytes) const;

 private:
  [[nodiscard]] std::filesystem::path link_in_proc(const std::filesystem::path& name) const;
  [[nodiscard]] std::vector<std::string> list_in_proc(const char* name) const;
  [[nodiscard]] UniqueFd locate(const std::filesystem::path& path) const;

  std::filesystem::path folder_;
  UniqueFd root_;
};

}  // namespace zq::compose
