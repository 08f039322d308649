// Injects process faults: kills, stops, pauses, starts and restarts units and cgroups, immediately or at scheduled
// times. When the run ends, it resumes paused cgroups and starts the units that it stopped or killed. If the agent
// cannot do so, a guardian process does it from a journal on disk, and the agent takes no further process actions.
//
// Thread-safe. A dedicated real-time thread performs the actions.
//
// This folder schedules the faults on processes and disks, and records them in a journal. It also has the guardian,
// which undoes them if the agent dies.
#pragma once

#include <condition_variable>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/base/process_action.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "agent/processes/actor.h"

namespace zq {

// Is called with the time of a kill. Returns the addresses of all nodes if that kill simulates a power loss of the
// whole node, and null otherwise.
using PowerLoss = std::function<std::shared_ptr<const NodeAddresses>(MonoTime at)>;

// Checks whether the action may affect a unit in PreparedAction::touched. An empty rule allows all units.
using UnitRule = std::function<Status(const ProcessAction& action, const std::string& unit)>;

class ProcessControl {
 public:
  // `program` is the agent's executable, which also runs as the guardian process.
  explicit ProcessControl(std::string state_dir, std::string program = "/proc/self/exe");
  ~ProcessControl();  // calls undo()
  ProcessControl(const ProcessControl&) = delete;
  ProcessControl& operator=(const ProcessControl&) = delete;

  // Replaces all actions that have not begun, and does not repeat those that have. Changes nothing if
  // ProcessActor::prepare() refuses one of the actions.
  Status schedule(const std::vector<ProcessAction>& actions, const PowerLoss& power_loss = {},
                  const UnitRule& rule = {});
  // Adds actions to the scheduled ones, and waits up to `time_limit` for those without a time. A failed action has its
  // error in results().
  Status act(const std::vector<ProcessAction>& actions, Nanos time_limit, const UnitRule& rule = {});
  // Returns the results in the order in which the actions were added. Those of undo() come last.
  [[nodiscard]] std::vector<ProcessResult> results() const;

  // Extends the lease on process faults: after `until` the guardian reverts them all. Never blocks. Without a lease the
  // guardian acts only if the agent dies or misses a scheduled revert.
  void hold_until(MonoTime until) { actor_.guardian().hold_until(until); }

  // See ProcessActor::missing().
  [[nodiscard]] std::vector<std::string> missing();
  // Lists deviations from the requested fault: a killed or stopped unit runs, a scheduled action failed, or the
  // guardian has restored the processes.
  [[nodiscard]] std::vector<std::string> violations() const;

  // Cancels pending actions and reverts those that have begun. Does not wait for units to start; results() shows later
  // whether they did. A failed revert returns an error and stays in the journal for the next agent process. Idempotent.
  // No action is accepted afterwards.
  Status undo();

 private:
  struct Item {
    PreparedAction prepared;
    ProcessResult result;
    BegunAction begun;
    MonoTime poll_at{};
    MonoTime give_up{};
    bool running = false;

    // Returns whether polling this action's progress is fast, because it needs no request to systemd.
    [[nodiscard]] bool is_cheap() const { return !result.action.cgroup.empty() || !result.action.disk.empty(); }
    [[nodiscard]] bool waits() const { return !running && result.done == MonoTime{}; }
  };
  using Items = std::list<Item>;

  Status add(const std::vector<ProcessAction>& actions, bool replace, const PowerLoss& power_loss,
             const UnitRule& rule);
  void run(const std::stop_token& stop);
  [[nodiscard]] Item* first_waiting() ZQ_REQUIRES(mutex_);
  [[nodiscard]] Item* first_to_poll() ZQ_REQUIRES(mutex_);
  // Begins the first due action. A kill begins together with all other kills scheduled for the same time.
  void begin();
  void poll_item(Item& item);
  void finish(Item& item, std::string error) ZQ_REQUIRES(mutex_);
  void finish_failed(Item& item, const std::string& error) ZQ_REQUIRES(mutex_);
  // Sets when the next resume or start action must have begun; after that the guardian process reverts the faults.
  void update_guardian() ZQ_REQUIRES(mutex_);

  Mutex acting_;  // taken before mutex_; held while the actor acts, but its guardian needs no lock
  ProcessActor actor_;
  mutable Mutex mutex_;
  std::condition_variable_any changed_;
  Items items_ ZQ_GUARDED_BY(mutex_);
  std::vector<std::string> violations_ ZQ_GUARDED_BY(mutex_);
  bool ended_ ZQ_GUARDED_BY(mutex_) = false;
  Thread thread_;  // started with the first action
};

}  // namespace zq
