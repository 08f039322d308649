// What became of the user's test suite in a run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// How answers and checks name it.
inline constexpr const char* kSuiteName = "the test suite";

// One run of the suite after the faults have begun.
struct SuiteRun {
  bool has_fault = false;  // otherwise it followed the heal
  MonoTime from = {}, until = {};
  std::optional<int> exit_code = {};     // empty if it had not ended when its time was over
  std::vector<std::string> broken = {};  // the tests that its JUnit file reports as failed

  [[nodiscard]] bool has_failed() const { return exit_code && (exit_code != 0 || !broken.empty()); }
};

}  // namespace zq
