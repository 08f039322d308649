// Shows what a container said before it failed, because its log goes away with the copy.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "controller/platforms/compose/containers.h"

namespace zq::compose {

// Returns a heading and the last lines of each container that has crashed or is unhealthy, or else of those of the
// nodes `suspects`. The lines are redacted but not masked, so they are only for the terminal.
[[nodiscard]] std::vector<std::string> last_lines_of_failed(const std::vector<Container>& containers,
                                                            const std::set<std::string>& suspects = {});

}  // namespace zq::compose
