// Measures how long the machine has kept a project's containers from a CPU.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "agent/base/time.h"

namespace zq::testbed {

// Returns for how long its own CPU limit has stopped the cgroup at this relative path. It is 0 without a limit.
[[nodiscard]] Nanos cgroup_throttled_time(const std::string& path);

// The kernel also counts the waits at a container's own limit. Those must not excuse a lack of capacity.
class OutsideCpuWait {
 public:
  // Takes the current totals of cgroup_cpu_wait(), and of cgroup_throttled_time() by container. Returns the total
  // since the first call of the waits that no limit explains.
  Nanos add(Nanos waited, const std::map<std::string, Nanos>& throttled);

 private:
  std::optional<Nanos> waited_;
  std::map<std::string, Nanos> throttled_;
  Nanos total_{};
};

}  // namespace zq::testbed
