// Tracks the tasks of a launch client. Mesos agents report whether a task runs, and the master reports whether it
// knows the task. A running task that no master knows is untracked.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agent/api/launch_limits.h"
#include "agent/base/time.h"

namespace zq {

// Returns how many tasks an agent may have, if it offers these resources while it has `held` of them.
[[nodiscard]] std::size_t task_limit(double free_cpus, double free_memory_mib, std::size_t held);

class LaunchedTasks {
 public:
  explicit LaunchedTasks(std::size_t agents) : reported_(agents) {}

  // Records a launch request. `agent` is the agent's index, and `agent_id` its ID in Mesos.
  void add(const std::string& id, std::size_t agent, const std::string& agent_id, MonoTime now);
  // Records a TaskStatus of the v1 API from any master.
  void take_status(const nlohmann::json& status, MonoTime now);
  // Records a Mesos agent's response to GET_TASKS. Ignores errors: tasks keep running while their agent is down.
  void take_state(std::size_t agent, const std::string& body, MonoTime now);

  // Returns {"task_id", "agent_id"} for each running task without a recent status from the master.
  [[nodiscard]] nlohmann::json to_reconcile(MonoTime now) const;
  // Returns the number of tasks that run on the agent or are about to start there.
  [[nodiscard]] std::size_t held_on(std::size_t agent, MonoTime now) const;
  // Returns {"task_id", "agent_id"} for each running task on the agent but the `kept` newest. It returns a task again
  // if that still runs some seconds later, and never an untracked one, which is evidence.
  [[nodiscard]] nlohmann::json take_oldest(std::size_t agent, std::size_t kept, MonoTime now);
  [[nodiscard]] std::uint64_t started() const { return started_; }
  // Returns the number of untracked tasks, or nullopt while an agent with tasks does not report its state.
  [[nodiscard]] std::optional<std::uint64_t> untracked(MonoTime now) const;

 private:
  struct Task {
    std::size_t agent = 0;
    std::string agent_id;
    MonoTime launched;
    MonoTime known;  // when a master last confirmed the task
    bool started = false;
    bool runs = false;
    MonoTime kill_at{};  // when it may be killed again
  };
  std::map<std::string, Task> tasks_;
  std::vector<MonoTime> reported_;  // for each agent, when it last reported its state
  std::uint64_t started_ = 0;
};

}  // namespace zq
