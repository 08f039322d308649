// Removes agents: those that are silent, those that did not come back after a failover, and those
// that an operator declares gone.
#include <spdlog/spdlog.h>

#include <thread>

#include "controller/systems/common/json.h"
#include "tests/calibration/master/master.h"

namespace zq::calibration {

using nlohmann::json;

MonoTime Master::next_removal() {
  const auto now = mono_now();
  const bool idle = last_removal_ == MonoTime{} || now >= last_removal_ + options_.removal_spacing;
  last_removal_ = idle ? now : last_removal_ + options_.removal_spacing;
  return last_removal_;
}

void Master::mark_due_agents() {
  const std::lock_guard lock(mutex_);
  const auto now = mono_now();
  for (auto& [id, agent] : agents_) {
    if (!agent.mark_at || agent.marking || now < *agent.mark_at) continue;
    agent.marking = true;
    const std::string due = id;
    std::thread([this, due] { mark_unreachable(due); }).detach();
  }
}

void Master::mark_unreachable(const std::string& id) {
  const std::int64_t when = wall_now_ns();
  registrar_->apply([&](Registry& registry) { registry.mark_unreachable(id, when); });
  spdlog::info("agent {} is marked unreachable", id);
  const std::lock_guard lock(mutex_);
  remove_agent(id, when);
}

// Removes an agent as unreachable since `when_ns`, or as gone if that is 0; its tasks likewise.
void Master::remove_agent(const std::string& id, std::int64_t when_ns) {
  const auto found = agents_.find(id);
  if (found == agents_.end()) return;
  found->second.link->stop();
  rescind_of_agent(id);
  std::vector<TaskKey> keys;
  for (const auto& [key, task] : tasks_) {
    if (task.agent == id) keys.push_back(key);
  }
  for (const auto& key : keys) {
    Task& task = tasks_.at(key);
    Framework& framework = frameworks_.at(key.first);
    const bool aware = framework.can("PARTITION_AWARE");
    task.state = !aware ? "TASK_LOST" : when_ns != 0 ? "TASK_UNREACHABLE" : "TASK_GONE";
    json status =
        master_status(task, "REASON_AGENT_REMOVED", when_ns != 0 ? "health check timed out" : "Agent was removed");
    if (when_ns != 0) status["unreachable_time"] = {{"nanoseconds", when_ns}};
    task.take(status);
    operator_update(task, status);
    forward(framework, status);
    if (when_ns == 0) {
      tasks_.erase(key);
      continue;
    }
    framework.unreachable[task.id] = task;
    tasks_.erase(key);
  }
  agents_.erase(id);
  for (auto& [name, framework] : frameworks_) {
    if (!framework.connected) continue;
    framework.stream->push({{"type", "FAILURE"}, {"failure", {{"agent_id", {{"value", id}}}}}});
  }
}

// Removes agents of the registry that have not registered with the new leader in time. Frameworks get no
// updates for their tasks, which this master does not know.
void Master::mark_recovered() {
  std::vector<std::string> ids;
  {
    const std::lock_guard lock(mutex_);
    if (recovered_marked_ || mono_now() - recovered_at_ < options_.reregister_timeout) return;
    recovered_marked_ = true;
    for (const auto& [id, agent] : recovered_) ids.push_back(id);
  }
  if (options_.defects.has(Defect::kNeverMarks)) return;
  for (const auto& id : ids) {
    MonoTime due;
    {
      const std::lock_guard lock(mutex_);
      due = next_removal();
    }
    std::thread([this, id, due] {
      std::this_thread::sleep_until(due);
      {
        const std::lock_guard lock(mutex_);
        const auto found = recovered_.find(id);
        if (found == recovered_.end() || found->second.returning) return;
      }
      const std::int64_t when = wall_now_ns();
      registrar_->apply([&](Registry& registry) { registry.mark_unreachable(id, when); });
      spdlog::info("agent {} did not register with the new leader: marked unreachable", id);
      const std::lock_guard lock(mutex_);
      recovered_.erase(id);
      for (auto& [name, framework] : frameworks_) {
        if (!framework.connected) continue;
        framework.stream->push({{"type", "FAILURE"}, {"failure", {{"agent_id", {{"value", id}}}}}});
      }
    }).detach();
  }
}

scheduler::HttpReply Master::mark_gone(const json& call) {
  const auto id = json_string(call, {"mark_agent_gone", "agent_id", "value"});
  if (!id) return text_reply(400, "Expecting 'agent_id' to be present");
  const Registry registry = registrar_->registry();
  if (registry.gone.contains(*id)) return text_reply(200);
  if (!registry.slaves.contains(*id) && !registry.unreachable.contains(*id)) {
    return text_reply(404, "Agent not found");
  }
  registrar_->apply([&](Registry& written) { written.mark_gone(*id, wall_now_ns()); });
  const std::lock_guard lock(mutex_);
  if (const auto found = agents_.find(*id); found != agents_.end()) {
    // Mesos does the same in Master::markGone (src/master/master.cpp).
    found->second.link->send_once("/shutdown", {{"message", "Agent has been marked gone"}});
    remove_agent(*id, 0);
    tell_operators({{"type", "AGENT_REMOVED"}, {"agent_removed", {{"agent_id", {{"value", *id}}}}}});
  }
  recovered_.erase(*id);
  return text_reply(200);
}

}  // namespace zq::calibration
