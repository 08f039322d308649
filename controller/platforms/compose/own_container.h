// zonequake may itself run in a container beside the engine; see scripts/package.d/zonequake-docker. It then shares the
// engine's kernel, processes and network, but only some of its files.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace zq::compose {

struct OwnContainer {
  std::string image;
  std::vector<std::string> folders;  // those of the user that it has under their own paths

  // Returns nothing outside such a container.
  [[nodiscard]] static std::optional<OwnContainer> find();
};

// Returns whether this process has the file that the engine would mount for a path.
[[nodiscard]] bool is_shared_with_engine(const std::string& path);

}  // namespace zq::compose
