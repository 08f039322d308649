// Runs the controller's process steps (hooks and testbed actions) on time, and always undoes them. Each step is
// recorded before and after it runs, and a hook with an undo also gets an UndoRecord. A step waits until both are on
// disk; an undo does not. The undo of a hook with a witness is done only when UndoCheck has proven it.
#pragma once

#include <functional>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"
#include "controller/run/clock.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/run/processes/undo_check.h"
#include "controller/run/processes/undo_record.h"
#include "controller/site/spawn.h"
#include "results/store/store.h"

namespace zq {

class ProcessSteps {
 public:
  struct Log {
    std::function<void(const ProcessRecord&)> put;
    // Returns whether all records are on disk. It may block briefly.
    std::function<bool()> is_written;
    // Tells the user why an undo takes longer.
    std::function<void(const std::string&)> announce = [](const std::string&) {};
  };

  enum class Await { kAll, kAllButNodeWitnesses };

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
  // What it does not `await` goes on in take_due(), and needs another call.
  void undo_all(const std::function<void()>& pause, Await await = Await::kAll);
  // Returns whether every step that injects or proves a fault is done.
  [[nodiscard]] bool are_in_force() const;
  // Returns the records of all steps, including those that have not begun.
  [[nodiscard]] std::vector<ProcessRecord> records() const;
  // Returns and clears the messages about failed undo steps.
  [[nodiscard]] std::vector<std::string> take_problems();

 private:
  struct State {
    ControllerStep step;
    ProcessRecord record;
    std::optional<Subprocess> child;
    UniqueFd output;                      // a hook's output, in memory so that a hung disk cannot block it
    MonoTime deadline;                    // of `child`, or without one the time at which the next command starts
    std::optional<MonoTime> recorded_at;  // when the step became due and was recorded
    std::shared_future<Result<UndoRecord>> undo_record;  // another thread writes it, as the disk may hang
    std::optional<UndoCheck> check;                      // for a hook's undo with a witness
    bool is_announced = false;                           // that this check takes longer
    bool begun = false;
    bool done = false;
  };

  void add(std::vector<ControllerStep> steps);
  // Calls Site::expect_kill() for the nodes that a later step restarts.
  void announce_kills();
  void record(State& state);
  // Skips a step that has already been recorded.
  void skip(State& state, const std::string& why);
  // Begins a step that is due if its records are on disk, and skips it if they fail or take too long.
  void begin_if_recorded(State& state, bool is_in_store, MonoTime now);
  void begin(State& state);
  void begin_hook(State& state);
  // Ends all running commands except undo commands, with the processes that they have started.
  void end_commands();
  // Ends these steps' commands and what they have started. A process that survives is a problem.
  void kill_commands(const std::vector<State*>& running);
  // Finishes a hook if its command has exited or timed out.
  void poll_hook(State& state);
  // Runs the commands of an undo's check in turn, and finishes the undo when that has decided.
  void poll_check(State& state);
  // Returns whether the hook that `undo` reverts has since run again in the same place.
  [[nodiscard]] bool has_run_again(const State& undo) const;
  void end(State& state, const std::string& error);
  // Removes the undo records of the hooks that are undone or never began, and leaves the others to later commands.
  void release_undo_records();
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

// Reads the secrets of the hooks' commands, and chooses their undo records. Fails like read_secret().
Status prepare_hooks(const Cluster& cluster, std::vector<ControllerStep>& steps);

// Runs the witnesses of the zones' hooks among the prepared steps, and waits for them. Fails with kUnavailable if one
// cannot tell, as without a permission, or if it shows an effect that an undo should have ended.
Status check_zone_hooks(const Cluster& cluster, std::vector<ControllerStep> steps, const std::stop_token& stop);

// Returns how long the undo of any hook of the cluster may take, with its proof.
[[nodiscard]] Nanos longest_undo(const Cluster& cluster);

// Runs and proves the undos that the cluster's records call for, after ending what is left of their hooks, and prints a
// line for each. It waits for at most `wait` for those of a living controller. Fails with kUnavailable, and a line for
// each hook that is left, if an undo fails or is not proven, or if the cluster file is not trusted.
Status complete_undos(const Cluster& cluster, Nanos wait, const std::function<void(const std::string&)>& print);

}  // namespace zq
