// The master's read-only answers: as much of Mesos' as zonequake, the platform's components and an
// operator with curl read. Callers hold the lock.
#include <algorithm>

#include "controller/systems/common/json.h"
#include "tests/calibration/master/master.h"

namespace zq::calibration {

using nlohmann::json;

json Master::slaves_view() const {
  json slaves = json::array();
  for (const auto& [id, agent] : agents_) {
    json attributes = json::object();
    for (const json& attribute : agent.info.value("attributes", json::array())) {
      attributes[attribute.at("name")] = attribute.at("text").at("value");
    }
    json view = {{"id", id},
                 {"hostname", agent.info.at("hostname")},
                 {"pid", "slave(1)@" + agent.address},
                 {"attributes", attributes},
                 {"resources", flat_resources(agent.total)},
                 {"used_resources", flat_resources(used_on(id))},
                 {"active", agent.active},
                 {"version", kVersion}};
    if (agent.info.contains("domain")) view["domain"] = agent.info.at("domain");
    slaves.push_back(std::move(view));
  }
  json recovered = json::array();
  for (const auto& [id, agent] : recovered_) {
    recovered.push_back({{"id", id}, {"hostname", agent.info.at("hostname")}});
  }
  return {{"slaves", slaves}, {"recovered_slaves", recovered}};
}

json Master::state_view() const {
  const auto task_view = [](const Task& task) {
    return json{{"id", task.id},
                {"name", task.name},
                {"framework_id", task.framework},
                {"slave_id", task.agent},
                {"state", task.state}};
  };
  json frameworks = json::array();
  for (const auto& [id, framework] : frameworks_) {
    json tasks = json::array();
    json unreachable = json::array();
    for (const auto& [key, task] : tasks_) {
      if (key.first == id) tasks.push_back(task_view(task));
    }
    for (const auto& [name, task] : framework.unreachable) unreachable.push_back(task_view(task));
    frameworks.push_back({{"id", id},
                          {"name", framework.info.value("name", "")},
                          {"active", framework.connected},
                          {"tasks", tasks},
                          {"unreachable_tasks", unreachable}});
  }
  json view = slaves_view();
  view.update({{"version", kVersion},
               {"id", id_},
               {"pid", info_.at("pid")},
               {"hostname", options_.hostname},
               {"elected_time", elected_time_},
               {"leader", info_.at("pid")},
               {"leader_info", info_},
               {"flags", options_.flags},
               {"frameworks", frameworks}});
  return view;
}

json Master::v1_agent(const AgentEntry& agent) const {
  return {{"agent_info", agent.info},
          {"active", agent.active},
          {"version", kVersion},
          {"pid", "slave(1)@" + agent.address}};
}

json Master::v1_framework(const Framework& framework) const {
  return {{"framework_info", framework.info},
          {"active", framework.connected},
          {"connected", framework.connected},
          {"recovered", framework.recovered}};
}

json Master::v1_frameworks() const {
  json list = json::array();
  for (const auto& [id, framework] : frameworks_) list.push_back(v1_framework(framework));
  return {{"frameworks", list}};
}

json Master::v1_task(const Task& task) const {
  return {{"name", task.name},
          {"task_id", {{"value", task.id}}},
          {"framework_id", {{"value", task.framework}}},
          {"agent_id", {{"value", task.agent}}},
          {"state", task.state},
          {"statuses", task.statuses}};
}

json Master::v1_state() const {
  json agents = json::array();
  json recovered = json::array();
  json tasks = json::array();
  json unreachable = json::array();
  for (const auto& [id, agent] : agents_) agents.push_back(v1_agent(agent));
  for (const auto& [id, agent] : recovered_) recovered.push_back(agent.info);
  for (const auto& [key, task] : tasks_) tasks.push_back(v1_task(task));
  for (const auto& [id, framework] : frameworks_) {
    for (const auto& [name, task] : framework.unreachable) unreachable.push_back(v1_task(task));
  }
  return {{"get_tasks", {{"tasks", tasks}, {"unreachable_tasks", unreachable}}},
          {"get_frameworks", v1_frameworks()},
          {"get_agents", {{"agents", agents}, {"recovered_agents", recovered}}}};
}

}  // namespace zq::calibration
