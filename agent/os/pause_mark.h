// A cgroup that zonequake freezes says so itself, in an extended attribute, so that it is found when the agent, its
// guardian and their journal are all gone.
#pragma once

#include <string>
#include <vector>

namespace zq {

// Sets the mark of this process and its network namespace on a cgroup's directory, or takes any off. A pause does
// not depend on it, so that failures are not told.
void mark_paused(const std::string& directory, bool paused);

// The names of the cgroups that an agent in this network namespace has marked before it died.
[[nodiscard]] std::vector<std::string> orphaned_pauses();

}  // namespace zq
