#include "agent/load/launched_tasks.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "agent/base/json.h"
#include "agent/base/list.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr Nanos kReconcileAfter = std::chrono::seconds(2);  // an older task status is re-queried
// Long enough for two reconciliation requests to go unanswered.
constexpr Nanos kUntrackedAfter = std::chrono::seconds(5);
constexpr Nanos kFresh = std::chrono::seconds(5);  // maximum age of a Mesos agent's state
// A launched task that no Mesos agent reports within this time is assumed never to start.
constexpr Nanos kForget = std::chrono::minutes(5);

// A launch or a kill that has had no effect after this time has been lost.
constexpr Nanos kCallTakes = std::chrono::seconds(10);

// States that prove that a master tracks the task. The states of tasks on a lost agent are excluded, because a master
// also reports those for unknown tasks.
constexpr std::array<std::string_view, 4> kHeld{"TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"};

const json& list_of(const json& object, const char* name) {
  static const json kNone = json::array();
  const auto found = object.find(name);
  return found != object.end() && found->is_array() ? *found : kNone;
}

}  // namespace

std::size_t task_limit(double free_cpus, double free_memory_mib, std::size_t held) {
  const double places = std::min(free_cpus / kTaskCpus, free_memory_mib / kTaskMemoryMib) + static_cast<double>(held);
  return static_cast<std::size_t>(std::clamp(kLaunchShare * places, 0.0, static_cast<double>(kMostTasksOnAgent)));
}

void LaunchedTasks::add(const std::string& id, std::size_t agent, const std::string& agent_id, MonoTime now) {
  std::erase_if(tasks_,
                [now](const auto& entry) { return !entry.second.runs && now - entry.second.launched > kForget; });
  tasks_[id] = {.agent = agent, .agent_id = agent_id, .launched = now, .known = now};
}

void LaunchedTasks::take_status(const json& status, MonoTime now) {
  const auto found = tasks_.find(status.at("task_id").at("value").get<std::string>());
  if (found == tasks_.end()) return;
  if (contains(kHeld, status.at("state").get<std::string>())) found->second.known = now;
}

void LaunchedTasks::take_state(std::size_t agent, const std::string& body, MonoTime now) {
  const json state = parse_json(body);
  if (!state.is_object() || !state.contains("get_tasks")) return;
  std::set<std::string> running;
  for (const json& task : list_of(state.at("get_tasks"), "launched_tasks"))
    running.insert(task.at("task_id").value("value", ""));
  reported_[agent] = now;
  for (auto& [id, task] : tasks_) {
    if (task.agent != agent) continue;
    task.runs = running.contains(id);
    if (task.runs && !std::exchange(task.started, true)) ++started_;
  }
}

json LaunchedTasks::to_reconcile(MonoTime now) const {
  json tasks = json::array();
  for (const auto& [id, task] : tasks_) {
    if (task.runs && now - task.known >= kReconcileAfter)
      tasks.push_back({{"task_id", {{"value", id}}}, {"agent_id", {{"value", task.agent_id}}}});
  }
  return tasks;
}

std::size_t LaunchedTasks::held_on(std::size_t agent, MonoTime now) const {
  return static_cast<std::size_t>(std::ranges::count_if(tasks_, [&](const auto& entry) {
    const Task& task = entry.second;
    return task.agent == agent && (task.runs || (!task.started && now - task.launched < kCallTakes));
  }));
}

json LaunchedTasks::take_oldest(std::size_t agent, std::size_t kept, MonoTime now) {
  std::multimap<MonoTime, std::string> running;
  for (const auto& [id, task] : tasks_) {
    if (task.agent == agent && task.runs) running.emplace(task.launched, id);
  }
  json oldest = json::array();
  for (; running.size() > kept; running.erase(running.begin())) {
    const std::string& id = running.begin()->second;
    Task& task = tasks_.at(id);
    if (now < task.kill_at || now - task.known > kUntrackedAfter) continue;
    task.kill_at = now + kCallTakes;
    oldest.push_back({{"task_id", {{"value", id}}}, {"agent_id", {{"value", task.agent_id}}}});
  }
  return oldest;
}

std::optional<std::uint64_t> LaunchedTasks::untracked(MonoTime now) const {
  std::uint64_t count = 0;
  for (const auto& [id, task] : tasks_) {
    if (task.started && !task.runs) continue;  // it has finished
    if (now - reported_[task.agent] > kFresh) return std::nullopt;
    if (task.runs && now - task.known > kUntrackedAfter) ++count;
  }
  return count;
}

}  // namespace zq
