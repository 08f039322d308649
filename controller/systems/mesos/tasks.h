// Tracks the tasks that a Mesos master knows, from the event stream of its operator API or from snapshots of /state.
// The stream has no event for an agent that becomes inactive or unreachable (only for its tasks), so it cannot be used
// to track members.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "controller/systems/mesos/answers.h"

namespace zq {

class MesosTasks {
 public:
  // Returns a task's app, given the task's id and name. The name is empty if the event lacks it.
  // Tasks without an app are ignored: in a large cluster only a few are of interest.
  using AppOf = std::function<std::optional<std::string>(const std::string& id, const std::string& name)>;
  explicit MesosTasks(AppOf app_of) : app_of_(std::move(app_of)) {}

  // Applies an event from POST /api/v1 SUBSCRIBE. Returns false if it is malformed or precedes SUBSCRIBED.
  bool take_event(const std::string& body);
  // Replaces all tasks with those in a response to GET /state. Returns false if it is malformed.
  bool take_state(const std::string& body);
  // Discards all tasks. Call it after either has returned false.
  void forget();

  // Returns false until a complete task list has been received.
  [[nodiscard]] bool known() const { return known_; }
  // all() returns the tasks that have not ended. Tasks on unreachable agents have the state "unreachable", or "lost" if
  // their framework is not partition-aware.
  using Key = std::pair<std::string, std::string>;  // framework, task
  struct Task {
    std::string app, agent, state;  // state as in MesosTask
  };
  [[nodiscard]] const std::map<Key, Task>& all() const { return tasks_; }
  // Returns the agents that events or snapshots have listed since the last call. Only ids and hosts are set.
  std::vector<MesosAgent> take_agents() { return std::exchange(agents_, {}); }

 private:
  bool take_snapshot(const nlohmann::json& state);
  bool put_lists(const nlohmann::json& root, std::initializer_list<const char*> keys);
  bool put(const nlohmann::json& task);
  void learn_agent(const nlohmann::json& agent);
  bool update(const nlohmann::json& event);

  AppOf app_of_;
  bool known_ = false;
  std::map<Key, Task> tasks_;
  std::vector<MesosAgent> agents_;
};

}  // namespace zq
