#include "controller/platforms/testbed/cpu_wait.h"

#include <algorithm>
#include <fstream>

namespace zq::testbed {

Nanos cgroup_throttled_time(const std::string& path) {
  // The controller of the CPU has a hierarchy of its own under cgroup v1, where the unit is another.
  for (const char* const root : {"/sys/fs/cgroup/cpu/", "/sys/fs/cgroup/"}) {
    std::ifstream statistics(root + path + "/cpu.stat");
    std::string key;
    for (std::int64_t value = 0; statistics >> key >> value;) {
      if (key == "throttled_time") return Nanos(value);
      if (key == "throttled_usec") return std::chrono::microseconds(value);
    }
  }
  return {};
}

Nanos OutsideCpuWait::add(Nanos waited, const std::map<std::string, Nanos>& throttled) {
  Nanos unexplained = waited - waited_.value_or(waited);
  for (const auto& [container, time] : throttled) {
    const Nanos before = throttled_[container];
    unexplained -= time < before ? time : time - before;  // a restart resets the counter
  }
  waited_ = waited;
  throttled_ = throttled;
  return total_ += std::max(unexplained, Nanos{});
}

}  // namespace zq::testbed
