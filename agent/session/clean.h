// Removes the leftovers of crashed agents from this node, without a controller.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// The result of a cleanup. A failed step does not prevent the other steps.
struct CleanupResult {
  std::vector<std::string> lines;  // what was removed or restored
  Status status;                   // the first failure

  void add(Result<std::vector<std::string>> step);
};

// Both functions work in the calling thread's network namespace. They find leftovers through the journals in
// `state_dir`, and by the names and marks of objects that no running agent owns.

// Resumes paused processes and starts stopped units. The caller must hold the lock of `state_dir` if that exists.
[[nodiscard]] CleanupResult restore_processes(const std::string& state_dir);
// Restores processes and removes all other leftovers. `state_dir` may be missing. Fails with kRefused if an agent
// uses it.
[[nodiscard]] CleanupResult clean_node(const std::string& state_dir);

}  // namespace zq
