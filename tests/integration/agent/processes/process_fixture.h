// Provides processes that a test can inject faults into.
#pragma once

#include <filesystem>
#include <string>

#include "tests/support/agent_process.h"
#include "tests/support/cgroup.h"

namespace zq::test {

// A process that writes a line every 5 ms, so that a test sees whether it runs.
class Ticker {
 public:
  // Its command is like no other's: an agent takes one that was killed for back if the same command runs anywhere.
  explicit Ticker(const std::string& prelude = "")
      : child_({"sh", "-c", fmt::format(": {}; {}while :; do echo; sleep 0.005; done", unique_name("t"), prelude)},
               path()) {}

  [[nodiscard]] Child& process() { return child_; }
  [[nodiscard]] std::uintmax_t ticks() const { return std::filesystem::file_size(path()); }
  [[nodiscard]] bool runs_within(std::chrono::milliseconds time) const {
    const auto before = ticks();
    return wait_until([&] { return ticks() > before + 1; }, time);
  }
  [[nodiscard]] std::string output() const { return read_file(path()); }

 private:
  [[nodiscard]] std::string path() const { return dir_.path() + "/ticks"; }
  TempDir dir_;
  Child child_;
};

}  // namespace zq::test
