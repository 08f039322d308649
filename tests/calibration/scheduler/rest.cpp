#include "tests/calibration/scheduler/rest.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "controller/systems/common/json.h"

namespace zq::scheduler {

using nlohmann::json;

namespace {

bool has_flag(const HttpRequest& request, const std::string& key) {
  return query_values(request, key).contains("true");
}

HttpReply error(int status, const std::string& message) { return json_reply(status, {{"message", message}}); }

HttpReply changed(const Scheduler& scheduler, const Result<std::string>& deployment) {
  if (deployment) {
    return json_reply(200, {{"version", scheduler.state().versions.back()}, {"deploymentId", *deployment}});
  }
  switch (deployment.error().code) {
    case ErrorCode::kInput:
      return error(422, deployment.error().message);
    case ErrorCode::kNotFound:
      return error(404, deployment.error().message);
    case ErrorCode::kRefused:
      return error(409, deployment.error().message);
    case ErrorCode::kInternal:
      return error(500, deployment.error().message);
    default:
      return error(503, deployment.error().message);
  }
}

HttpReply not_imitated(const HttpRequest& request) {
  return error(request.method == "GET" ? 404 : 405,
               fmt::format("{} {} is not imitated", request.method, request.target));
}

HttpReply create_app(Scheduler& scheduler, const json& definition) {
  const std::string id = definition.at("id");
  if (scheduler.state().apps.contains(id)) return error(409, id + " exists");
  const auto deployment = scheduler.put_app(id, definition, false);
  if (!deployment) return changed(scheduler, deployment);
  return json_reply(201, spec_view(scheduler, scheduler.state().apps.at(id)));
}

HttpReply list_apps(const Scheduler& scheduler, const HttpRequest& request) {
  const auto parts = query_values(request, "id");
  json apps = json::array();
  for (const auto& [id, app] : scheduler.state().apps) {
    if (app.is_pod() || (!parts.empty() && id.find(*parts.begin()) == std::string::npos)) continue;
    apps.push_back(app_view(scheduler, app));
    if (!query_values(request, "embed").contains("apps.tasks")) apps.back().erase("tasks");
  }
  return json_reply(200, {{"apps", apps}});
}

HttpReply delete_tasks(Scheduler& scheduler, const HttpRequest& request) {
  const auto& instances = scheduler.state().instances;
  const json body = parse_json(request.body);
  std::set<std::string> ids;
  for (const json& task : body.at("ids")) {
    const auto found = instances.find(instance_of_task(task.get<std::string>()));
    if (found != instances.end() && !found->second.waits()) ids.insert(found->first);
  }
  if (!has_flag(request, "scale") || ids.empty()) return not_imitated(request);
  return changed(scheduler, scheduler.kill_and_scale(ids, has_flag(request, "force")));
}

// Answers /v2/apps`rest`.
HttpReply answer_apps(Scheduler& scheduler, const HttpRequest& request, const std::string& rest) {
  if (rest.empty()) {
    return request.method == "POST" ? create_app(scheduler, parse_exact_json(request.body))
                                    : list_apps(scheduler, request);
  }
  const bool force = has_flag(request, "force");
  const auto found = scheduler.state().apps.find(rest);
  const bool exists = found != scheduler.state().apps.end() && !found->second.is_pod();
  if (request.method == "PUT") {
    HttpReply reply = changed(scheduler, scheduler.put_app(rest, parse_exact_json(request.body), force));
    if (reply.status == 200 && !exists) reply.status = 201;
    return reply;
  }
  if (!exists) return error(404, fmt::format("App '{}' does not exist", rest));
  if (request.method == "DELETE") return changed(scheduler, scheduler.delete_app(rest, force));
  return json_reply(200, {{"app", app_view(scheduler, found->second)}});
}

// Answers /v2/pods`rest`.
HttpReply answer_pods(Scheduler& scheduler, const HttpRequest& request, const std::string& rest) {
  if (request.method == "POST") {
    const auto app = pod_as_app(parse_exact_json(request.body));
    return app ? create_app(scheduler, *app) : error(422, app.error().message);
  }
  if (request.method != "GET" || rest != "/::status") return not_imitated(request);
  json pods = json::array();
  for (const auto& [id, app] : scheduler.state().apps) {
    if (app.is_pod()) pods.push_back(pod_view(scheduler, app));
  }
  return json_reply(200, pods);
}

// Answers /v2/groups`rest`.
HttpReply answer_groups(const State& state, const HttpRequest& request, const std::string& rest) {
  if (request.method == "GET" && rest.ends_with("/versions")) return json_reply(200, json(state.versions));
  if (request.method != "PUT" || !has_flag(request, "dryRun")) return not_imitated(request);
  if (!parse_json(request.body).is_object()) return error(400, "an object is needed");
  if (state.apps.contains(rest)) return error(422, rest + " is not a group");
  // Marathon plans from memory, so this works without ZooKeeper.
  return json_reply(200, {{"steps", json::array()}});
}

}  // namespace

std::set<std::string> query_values(const HttpRequest& request, const std::string& key) {
  std::set<std::string> values;
  std::istringstream query(request.target.substr(request.target.find('?') + 1));
  for (std::string pair; std::getline(query, pair, '&');) {
    if (!pair.starts_with(key + "=")) continue;
    for (auto at = pair.find('%'); at != std::string::npos; at = pair.find('%', at + 1)) {
      pair.replace(at, 3, 1, static_cast<char>(std::strtol(pair.substr(at + 1, 2).c_str(), nullptr, 16)));
    }
    values.insert(pair.substr(key.size() + 1));
  }
  return values;
}

HttpReply json_reply(int status, const json& body) { return {status, "application/json", body.dump(), {}, {}}; }

HttpReply answer(Scheduler& scheduler, const About& about, const HttpRequest& request) {
  const std::string path = request.target.substr(0, request.target.find('?'));
  const std::string resource = path.substr(0, path.find('/', std::string_view("/v2/").size()));
  const std::string rest = path.substr(resource.size());
  try {
    if (resource == "/v2/apps") return answer_apps(scheduler, request, rest);
    if (resource == "/v2/pods") return answer_pods(scheduler, request, rest);
    if (path == "/v2/tasks/delete" && request.method == "POST") return delete_tasks(scheduler, request);
  } catch (const json::exception& wrong) {
    return error(400, wrong.what());
  }
  if (resource == "/v2/groups") return answer_groups(scheduler.state(), request, rest);
  if (request.method != "GET") return not_imitated(request);
  if (path == "/ping") return {200, "text/plain", "pong", {}, {}};
  if (path == "/v2/info") return json_reply(200, info_view(scheduler, about));
  if (path == "/v2/leader") return json_reply(200, {{"leader", about.address()}});
  if (path == "/v2/deployments") return json_reply(200, deployments_view(scheduler.state()));
  if (path == "/v2/queue") return json_reply(200, queue_view(scheduler));
  return not_imitated(request);
}

}  // namespace zq::scheduler
