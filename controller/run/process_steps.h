// Takes the controller's own steps at their times and undoes them, whatever happens. Each step is
// recorded before it is taken and when it is done, so that the store knows after a crash of this
// process what is still to be undone. A step is not taken before its record is on disk; undoing
// waits for no disk.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"
#include "controller/run/process_schedule.h"
#include "controller/testbed/spawn.h"
#include "controller/testbed/testbed.h"
#include "results/store/store.h"

namespace zq {

class ProcessSteps {
 public:
  struct Log {
    std::function<void(const ProcessRecord&)> put;
    // Whether all that was put is on disk. May wait a moment for it.
    std::function<bool()> is_written;
  };

  // `testbed` may be null, when no step needs one. The steps' times are relative to `fault_at`.
  ProcessSteps(const Cluster& cluster, Testbed* testbed, std::vector<ControllerStep> steps,
               MonoTime fault_at, Log log);
  // Kills commands that still run, with what they started. Call undo_all() before.
  ~ProcessSteps();
  ProcessSteps(const ProcessSteps&) = delete;
  ProcessSteps& operator=(const ProcessSteps&) = delete;

  // Other steps in place of all that have not begun.
  void replace(std::vector<ControllerStep> steps);
  // Takes the steps that are due and looks after the commands that run. The first failure of a step
  // that is no undo; what goes wrong in an undo is in problems().
  Status take_due(MonoTime now);
  // Undoes everything that was begun, or that agents may have begun, each thing as soon as it has been done, and waits
  // for all of it.
  void undo_all();
  // Returns the records of all steps, including those that have not begun.
  [[nodiscard]] std::vector<ProcessRecord> records() const;
  // Undoing that failed and is left to be done by hand, a sentence each.
  [[nodiscard]] std::vector<std::string> take_problems();

 private:
  struct State {
    ControllerStep step;
    ProcessRecord record;
    std::optional<testbed::Child> child;
    UniqueFd output;  // of a hook, in memory: it waits for no disk
    MonoTime deadline;
    std::optional<MonoTime> recorded_at;  // it was put then, for a step that is due
    bool begun = false;
    bool done = false;
  };

  void add(std::vector<ControllerStep> steps);
  void record(State& state);
  // A step that was recorded and will not be taken.
  void give_up(State& state, const std::string& why);
  void begin(State& state);
  void begin_hook(State& state);
  // A hook's end, if it has come.
  void look_after(State& state);
  void end(State& state, const std::string& error);
  Status restart(const State& state);
  [[nodiscard]] bool wanted(const State& state) const;

  const Cluster& cluster_;
  Testbed* const testbed_;
  const MonoTime fault_at_;
  const Log log_;
  std::vector<State> states_;
  std::vector<std::string> problems_;
};

}  // namespace zq
