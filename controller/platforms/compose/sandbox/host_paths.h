// The files and folders of the machine that a project mounts, and which of them a copy gets as copy-on-write.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace zq::compose {

struct HostPaths {
  // Resolved paths, of which none is inside another. They cover what the project mounts for writing, what Docker would
  // create, and what is mounted around those, so that each container sees the writes of the others.
  std::vector<std::string> overlaid;
  // The sources through which a copy can still reach the machine, such as sockets and devices.
  std::vector<std::string> shared;
};

// Looks at the machine's files, and changes none.
[[nodiscard]] HostPaths survey_host_paths(const nlohmann::json& model);

// Returns the files of `secrets` and `configs` that do not exist. They are in neither of the lists above.
[[nodiscard]] std::vector<std::string> lacking_files(const nlohmann::json& model);

// Returns the model with `view` before each source that is inside one of the `overlaid` paths.
[[nodiscard]] nlohmann::json with_paths_below(const std::string& view, const std::vector<std::string>& overlaid,
                                              nlohmann::json model);

// Returns whether a volume of the model only stands for a folder of the machine, which the above then cover.
[[nodiscard]] bool is_bound_folder(const nlohmann::json& volume);

// Returns whether the path is `top` or below it. Both must be resolved.
[[nodiscard]] bool is_inside_path(const std::string& path, const std::string& top);

}  // namespace zq::compose
