// The owner of the sockets of a Marathon task. Tasks may share the cgroup of their Mesos agent, so the agents find it
// in the environment that Marathon gives them.
#pragma once

#include <string>
#include <string_view>

namespace zq {

inline constexpr std::string_view kTaskOwner = "task";

// `app` is the path of an app or pod, such as "/shop/web".
[[nodiscard]] inline std::string owner_of_task(std::string_view app) {
  return std::string(kTaskOwner) + " " + std::string(app);
}

}  // namespace zq
