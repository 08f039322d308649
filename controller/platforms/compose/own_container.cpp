#include "controller/platforms/compose/own_container.h"

#include <algorithm>
#include <cstdlib>

#include "agent/base/text.h"
#include "controller/platforms/compose/sandbox/host_paths.h"

namespace zq::compose {

std::optional<OwnContainer> OwnContainer::find() {
  const char* const image = std::getenv("ZONEQUAKE_OWN_IMAGE");
  const char* const folders = std::getenv("ZONEQUAKE_OWN_FOLDERS");
  if (image == nullptr || folders == nullptr) return std::nullopt;
  const std::vector<std::string_view> lines = lines_of(folders);
  return OwnContainer{image, {lines.begin(), lines.end()}};
}

bool is_shared_with_engine(const std::string& path) {
  const std::optional<OwnContainer> own = OwnContainer::find();
  return !own || std::ranges::any_of(own->folders, [&](const std::string& top) { return is_inside_path(path, top); });
}

}  // namespace zq::compose
