#include "controller/systems/mesos/tasks.h"

#include <algorithm>
#include <array>

#include "controller/systems/common/endpoint.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/text.h"

namespace zq {
namespace {

using nlohmann::json;

bool is_terminal(const std::string& state) {
  constexpr std::array kTerminal{"TASK_FINISHED", "TASK_FAILED", "TASK_KILLED",           "TASK_ERROR",
                                 "TASK_DROPPED",  "TASK_GONE",   "TASK_GONE_BY_OPERATOR", "TASK_UNKNOWN"};
  return std::ranges::find(kTerminal, state) != kTerminal.end();
}

// Returns whether TASK_LOST means that the task's agent is unreachable, not that the task has ended. Frameworks that
// are not partition-aware get TASK_LOST for both. The reason contains AGENT in the v1 API and SLAVE in v0.
bool is_out_of_reach(const json& status) {
  const std::string reason = text_at(status, {"reason"});
  return reason.ends_with("_AGENT_REMOVED") || reason.ends_with("_SLAVE_REMOVED") ||
         json_at(status, {"unreachable_time"}) != nullptr;
}

// Reads an id, which is an object in the v1 API, {"task_id": {"value": "x"}}, and a plain string in v0.
std::optional<std::string> id_in(const json& message, const char* v1, const char* v0) {
  const auto id = json_string(message, {v1, "value"});
  return id ? id : json_string(message, {v0});
}

}  // namespace

void MesosTasks::forget() {
  known_ = false;
  tasks_.clear();
}

bool MesosTasks::put(const json& task) {
  const auto id = id_in(task, "task_id", "id");
  const auto framework = id_in(task, "framework_id", "framework_id");
  const auto state = json_string(task, {"state"});
  if (!id || !framework || !state) return false;
  const auto app = app_of_(*id, text_at(task, {"name"}));
  if (is_terminal(*state) || !app) return true;
  tasks_[{*framework, *id}] = {*app, id_in(task, "agent_id", "slave_id").value_or(""), task_state_name(*state)};
  return true;
}

// The master may omit a list if it is empty or if its version does not have it.
bool MesosTasks::put_lists(const json& root, std::initializer_list<const char*> keys) {
  return std::ranges::all_of(keys, [&](const char* key) {
    const json* const list = json_at(root, {key});
    if (list == nullptr) return true;
    return list->is_array() && std::ranges::all_of(*list, [&](const json& task) { return put(task); });
  });
}

// Registered agents are wrapped in "agent_info"; recovered agents are not.
void MesosTasks::learn_agent(const json& agent) {
  const json* const wrapped = json_at(agent, {"agent_info"});
  const json& info = wrapped == nullptr ? agent : *wrapped;
  const auto id = id_in(info, "id", "id");
  if (!id) return;
  MesosAgent& known = agents_.emplace_back();
  known.id = *id;
  known.hostname = text_at(info, {"hostname"});
  known.host = host_of_address(text_at(agent, {"pid"}));
}

bool MesosTasks::take_state(const std::string& body) {
  const json root = parse_json(body);
  forget();
  const json* const frameworks = json_array(root, {"frameworks"});
  if (frameworks == nullptr || json_at(root, {"slaves"}) == nullptr) return false;
  known_ = std::ranges::all_of(
      *frameworks, [&](const json& framework) { return put_lists(framework, {"tasks", "unreachable_tasks"}); });
  if (!known_) return false;
  for (const json& agent : json_list(root, {"slaves"})) learn_agent(agent);
  return true;
}

bool MesosTasks::take_snapshot(const json& state) {
  tasks_.clear();
  const json* const tasks = json_at(state, {"get_tasks"});
  // Skip completed tasks, and pending tasks, which have no agent yet.
  known_ =
      tasks == nullptr || (tasks->is_object() && put_lists(*tasks, {"tasks", "unreachable_tasks", "orphan_tasks"}));
  for (const char* const key : {"agents", "recovered_agents"}) {
    for (const json& agent : json_list(state, {"get_agents", key})) learn_agent(agent);
  }
  return known_;
}

bool MesosTasks::take_event(const std::string& body) {
  const json event = parse_json(body);
  const auto type = json_string(event, {"type"});
  if (!type) return false;
  if (*type == "SUBSCRIBED") {
    const json* const state = json_at(event, {"subscribed", "get_state"});
    return state != nullptr && take_snapshot(*state);
  }
  if (!known_) return false;
  if (*type == "TASK_ADDED") {
    const json* const task = json_at(event, {"task_added", "task"});
    return task != nullptr && put(*task);
  }
  if (*type == "TASK_UPDATED") return update(event);
  if (*type == "AGENT_ADDED") {
    if (const json* const agent = json_at(event, {"agent_added", "agent"})) learn_agent(*agent);
  }
  if (*type == "FRAMEWORK_REMOVED") {
    const std::string id = text_at(event, {"framework_removed", "framework_info", "id", "value"});
    std::erase_if(tasks_, [&](const auto& entry) { return entry.first.first == id; });
  }
  return true;
}

bool MesosTasks::update(const json& event) {
  const json* const updated = json_at(event, {"task_updated"});
  if (updated == nullptr) return false;
  const json* const status = json_at(*updated, {"status"});
  // The Mesos documentation shows these fields at the top level, but the protocol nests them in "status".
  const json& reported = status == nullptr ? *updated : *status;
  const auto id = json_string(reported, {"task_id", "value"});
  auto state = json_string(*updated, {"state"});
  if (!state) state = json_string(reported, {"state"});
  const auto framework = json_string(*updated, {"framework_id", "value"});
  if (!id || !state || !framework) return false;
  const Key key{*framework, *id};
  if (is_terminal(*state) || (*state == "TASK_LOST" && !is_out_of_reach(reported))) {
    tasks_.erase(key);
    return true;
  }
  const auto known = tasks_.find(key);
  const auto app = known == tasks_.end() ? app_of_(*id, "") : known->second.app;
  if (!app) return true;
  Task& task = tasks_[key];
  task.app = *app;
  if (const auto agent = json_string(reported, {"agent_id", "value"})) task.agent = *agent;
  task.state = task_state_name(*state);
  return true;
}

}  // namespace zq
