// What agents that died may have left on this node, taken off without a controller.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// What cannot be done keeps nothing else from being done.
struct Cleaned {
  std::vector<std::string> lines;  // what was removed or put back
  Status status;                   // the first failure

  void add(Result<std::vector<std::string>> step);
};

// Both work in the calling thread's network namespace, by the journals in `state_dir` and by the names and marks of what
// no living agent holds.

// Resumes and starts processes. The caller has locked the directory, or there is none.
[[nodiscard]] Cleaned put_processes_back(const std::string& state_dir);
// That, and all else. The directory may be missing or gone. kRefused when an agent runs with it.
[[nodiscard]] Cleaned clean_node(const std::string& state_dir);

}  // namespace zq
