// Runs the user's test suite: a shell command on the controller's machine, as the user and in the user's folder.
//
// This folder makes such a suite a check of a run; suite_runs.h says when it runs.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "agent/os/client_place.h"
#include "agent/os/subprocess.h"
#include "results/records/suite.h"

namespace zq {

// The destructor kills its processes.
class SuiteProcess {
 public:
  // Replaces "{junit}" in the command by the path of a new file. With `is_offline`, all its connections are refused.
  static Result<SuiteProcess> start(const std::string& command, const ClientPlace& place, bool is_offline = false);

  [[nodiscard]] bool has_ended() const { return child_.has_ended(); }
  // Ends it if it still runs, and returns its exit code and its broken tests. Call it once.
  [[nodiscard]] SuiteRun finish();
  // Returns its last lines, without secrets.
  [[nodiscard]] std::string last_lines() const;

 private:
  struct RemoveFolder {
    void operator()(std::string* path) const;
  };
  using Folder = std::unique_ptr<std::string, RemoveFolder>;

  SuiteProcess(Folder folder, Subprocess child) : folder_(std::move(folder)), child_(std::move(child)) {}

  Folder folder_;  // with its output and its JUnit file
  Subprocess child_;
};

struct SuiteProof {
  std::string problem = {};  // empty if the suite passes, and fails while it cannot reach anything
  Nanos took{};              // to pass

  // Returns how long the suite gets with a fault, which slows it down.
  [[nodiscard]] Nanos time_allowed() const { return 3 * took + std::chrono::seconds(30); }
};
// `pause` waits for a moment. Its errors end the proof.
Result<SuiteProof> prove_suite(const std::string& command, const ClientPlace& place,
                               const std::function<void(const std::string&)>& announce,
                               const std::function<Status()>& pause);

}  // namespace zq
