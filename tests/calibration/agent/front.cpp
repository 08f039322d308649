// The agent's HTTP interface, for masters and for clients that read its state.
#include <thread>

#include "controller/systems/common/json.h"
#include "tests/calibration/agent/agent.h"

namespace zq::calibration {

using nlohmann::json;

namespace {

constexpr const char* kVersion = "1.12.0";
constexpr Nanos kGrace = std::chrono::seconds(3);

scheduler::HttpReply reply(int status, const std::string& body) { return {.status = status, .body = body}; }

scheduler::HttpReply reply(const json& body) { return reply(200, body.dump()); }

}  // namespace

scheduler::HttpReply Agent::handle(const scheduler::HttpRequest& request) {
  std::string path = request.target.substr(0, request.target.find('?'));
  constexpr std::string_view kActor = "/slave(1)";
  if (path.starts_with("/slave(1)/")) path.erase(0, kActor.size());
  try {
    if (request.method == "POST") return command(path, parse_json(request.body));
    if (path == "/health") return reply(200, "");
    if (path == "/flags") return reply(json{{"flags", options_.flags}});
    const std::lock_guard lock(mutex_);
    if (path == "/state") return reply(state_view());
  } catch (const json::exception& error) {
    return reply(400, error.what());
  }
  return reply(404, "");
}

scheduler::HttpReply Agent::command(const std::string& path, const json& message) {
  const std::lock_guard lock(mutex_);
  if (path == "/api/v1") return operator_call(json_string(message, {"type"}).value_or(""));
  const auto from = json_string(message, {"master"});
  const bool from_leader = from && from == json_string(leader_, {"id"});
  if (path == "/ping") {
    if (from_leader) {
      last_ping_ = mono_now();
      if (!json_bool(message, {"connected"}).value_or(true)) {
        registered_ = false;
        changed_.notify_all();
      }
    }
    return reply(json::object());
  }
  // Mesos ignores messages that do not come from the expected master.
  if (!from_leader) return reply(json::object());
  if (path == "/run") {
    run_task(message);
  } else if (path == "/kill") {
    Nanos grace = kGrace;
    if (const auto ns = json_number(message, {"policy", "grace_period", "nanoseconds"})) {
      grace = Nanos{static_cast<std::int64_t>(*ns)};
    }
    kill_task({message.at("framework"), message.at("task")}, grace);
  } else if (path == "/acknowledge") {
    acknowledge(message);
  } else if (path == "/shutdown") {
    std::thread([this] { shut_down(); }).detach();  // once this is answered
  } else {
    return reply(404, "");
  }
  return reply(json::object());
}

scheduler::HttpReply Agent::operator_call(const std::string& type) const {
  if (type == "GET_AGENT") {
    json info{{"hostname", options_.hostname}};
    if (!id_.empty()) info["id"] = {{"value", id_}};
    return reply(json{{"type", type}, {"get_agent", {{"agent_info", info}}}});
  }
  if (type != "GET_TASKS") return reply(400, "Failed to validate agent::Call");
  json launched = json::array();
  for (const auto& [key, task] : tasks_) {
    if (task.over) continue;
    launched.push_back({{"name", task.info.value("name", "")},
                        {"task_id", {{"value", key.second}}},
                        {"framework_id", {{"value", key.first}}},
                        {"agent_id", {{"value", id_}}},
                        {"state", task.state()}});
  }
  return reply(json{{"type", type}, {"get_tasks", {{"launched_tasks", launched}}}});
}

json Agent::state_view() const {
  json frameworks = json::array();
  for (const auto& [id, info] : frameworks_) {
    json executors = json::array();
    for (const auto& [key, task] : tasks_) {
      if (key.first != id || task.over) continue;
      executors.push_back({{"id", key.second},
                           {"tasks", json::array({{{"id", key.second},
                                                   {"name", task.info.value("name", "")},
                                                   {"framework_id", id},
                                                   {"slave_id", id_},
                                                   {"state", task.state()}}})}});
    }
    if (!executors.empty()) frameworks.push_back({{"id", id}, {"executors", executors}});
  }
  return {{"version", kVersion},
          {"id", id_},
          {"pid", "slave(1)@" + options_.address()},
          {"hostname", options_.hostname},
          {"master_hostname", leader_.is_null() ? "" : leader_.value("hostname", "")},
          {"flags", options_.flags},
          {"frameworks", frameworks}};
}

}  // namespace zq::calibration
