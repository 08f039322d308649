// Runs the controller's process steps (hooks and testbed actions) on time, and always undoes them. Each step is
// recorded before and after it runs, so that after a controller crash the store shows what is left to undo. A step
// waits until its record is on disk; an undo does not.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"
#include "controller/run/clock.h"
#include "controller/run/process_schedule.h"
#include "controller/testbed/spawn.h"
#include "results/store/store.h"

namespace zq {

class ProcessSteps {
 public:
  struct Log {
    std::function<void(const ProcessRecord&)> put;
    // Returns whether all records are on disk. It may block briefly.
    std::function<bool()> is_written;
  };

  // The steps' times are relative to `fault_at`.
  ProcessSteps(const Cluster& cluster, Clock& clock, Site& site, std::vector<ControllerStep> steps, MonoTime fault_at,
               Log log);
  // Kills the commands that are still running, and their children. Call undo_all() first.
  ~ProcessSteps() = default;
  ProcessSteps(const ProcessSteps&) = delete;
  ProcessSteps& operator=(const ProcessSteps&) = delete;

  // Replaces all steps that have not started.
  void replace(std::vector<ControllerStep> steps);
  // Starts the steps that are due and polls the running commands. Returns the first failure of a step; failures of undo
  // steps go to take_problems().
  Status take_due(MonoTime now);
  // Ends the hooks' commands that still run, and then starts their undo commands. It blocks for less than a second.
  void begin_undo();
  // Undoes every step that the controller or an agent may have started, and waits for all. `pause` passes a short time.
  void undo_all(const std::function<void()>& pause);
  // Returns the records of all steps, including those that have not begun.
  [[nodiscard]] std::vector<ProcessRecord> records() const;
  // Returns and clears the messages about failed undo steps, which the user must run manually.
  [[nodiscard]] std::vector<std::string> take_problems();

 private:
  struct State {
    ControllerStep step;
    ProcessRecord record;
    std::optional<Subprocess> child;
    UniqueFd output;  // a hook's output, in memory so that a hung disk cannot block it
    MonoTime deadline;
    std::optional<MonoTime> recorded_at;  // when the step became due and was recorded
    bool begun = false;
    bool done = false;
  };

  void add(std::vector<ControllerStep> steps);
  // Calls Site::expect_kill() for the nodes that a later step restarts.
  void announce_kills();
  void record(State& state);
  // Skips a step that has already been recorded.
  void skip(State& state, const std::string& why);
  void begin(State& state);
  void begin_hook(State& state);
  // Ends all running commands except undo commands, with the processes that they have started.
  void end_commands();
  // Ends these steps' commands and what they have started. A process that survives is a problem.
  void kill_commands(const std::vector<State*>& running);
  // Finishes a hook if its command has exited or timed out.
  void poll_hook(State& state);
  void end(State& state, const std::string& error);
  Status restart(const State& state);
  [[nodiscard]] bool wanted(const State& state) const;

  const Cluster& cluster_;
  Clock& clock_;
  Site& site_;
  const MonoTime fault_at_;
  const Log log_;
  std::vector<State> states_;
  std::vector<std::string> problems_;
};

}  // namespace zq
