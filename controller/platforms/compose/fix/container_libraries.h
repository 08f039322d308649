// Finds the client libraries in the running containers of a project.
#pragma once

#include <span>

#include "controller/platforms/compose/containers.h"
#include "results/records/fix.h"

namespace zq::compose {

// It looks at the processes that use TCP, so call it once they have served some requests.
[[nodiscard]] std::vector<UsedLibrary> read_container_libraries(const std::vector<Container>& containers,
                                                                std::span<const LibrarySpec> known);

}  // namespace zq::compose
