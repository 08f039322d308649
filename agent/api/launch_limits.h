// How much of a Mesos agent the client of kind `launches` may take.
#pragma once

#include <cstddef>

namespace zq {

// The resources of one task: the smallest CPU share that Mesos accepts. The executor has its own allowance.
inline constexpr double kTaskCpus = 0.01, kTaskMemoryMib = 16;
// The tasks of a client take at most this part of what would be free on an agent without them.
inline constexpr double kLaunchShare = 0.25;
inline constexpr std::size_t kMostTasksOnAgent = 8;

}  // namespace zq
