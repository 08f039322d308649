// Answers requests or redirects them to the leader, as Mesos' src/master/http.cpp does.
#include <spdlog/spdlog.h>

#include "controller/systems/common/json.h"
#include "tests/calibration/master/master.h"

namespace zq::calibration {

using nlohmann::json;

scheduler::HttpReply json_reply(const json& body, int status) { return {.status = status, .body = body.dump()}; }

scheduler::HttpReply text_reply(int status, const std::string& text) {
  return {.status = status, .type = "text/plain; charset=utf-8", .body = text};
}

scheduler::HttpReply Master::handle(const Request& request) {
  std::string path = request.target.substr(0, request.target.find('?'));
  constexpr std::string_view kActor = "/master";
  if (path.starts_with("/master/")) path.erase(0, kActor.size());
  if (path.size() > 1 && path.ends_with('/')) path.pop_back();
  try {
    return route(request, path);
  } catch (const json::exception& error) {
    return text_reply(400, error.what());
  }
}

// Returns the redirect to the leading master, or nothing if this master leads.
std::optional<scheduler::HttpReply> Master::elsewhere(const std::string& target) {
  if (role_ != Role::kFollower) return std::nullopt;
  const std::lock_guard lock(election_mutex_);
  // leader_ may name this follower itself until the election is read anew.
  if (leader_.is_null() || json_string(leader_, {"id"}) == id_) {
    return text_reply(503, "No leader elected");
  }
  auto reply = text_reply(307);
  reply.headers["Location"] =
      fmt::format("//{}:{}{}", json_string(leader_, {"hostname"}).value_or(""), leader_.value("port", 5050), target);
  return reply;
}

scheduler::HttpReply Master::replica_reply(const Request& request, const std::string& path) {
  const json body = parse_json(request.body);
  const auto proposal = body.at("proposal").get<std::uint64_t>();
  const Vote vote = path == "/replica/promise"
                        ? replica_->promise(proposal)
                        : replica_->write(proposal, body.at("position").get<std::uint64_t>(), body.at("value"));
  return json_reply(vote.to_json());
}

scheduler::HttpReply Master::route(const Request& request, const std::string& path) {
  if (path == "/health") return text_reply(200);
  if (path == "/version") return json_reply({{"version", kVersion}});
  if (path == "/flags") return json_reply({{"flags", options_.flags}});
  if (path == "/metrics/snapshot") return json_reply({{"registrar/log/recovered", 1.0}});
  if (path == "/registrar(1)/registry") {
    return json_reply(registrar_->recovered() ? registrar_->registry().to_json() : json::object());
  }
  if (path.starts_with("/replica/")) return replica_reply(request, path);
  if (path == "/redirect") {
    if (auto reply = elsewhere("")) return *reply;
    auto reply = text_reply(307);
    reply.headers["Location"] = fmt::format("//{}:{}", options_.hostname, options_.port);
    return reply;
  }
  const bool api = path.starts_with("/api/v1");
  const std::string target = api ? path : "/master" + path;
  if (auto reply = elsewhere(target)) return *reply;
  const bool writes = api || path.starts_with("/agent/");
  if (writes && !serves()) return text_reply(503, "Master has not finished recovery");
  if (path == "/api/v1") return operator_call(request);
  if (path == "/api/v1/scheduler") return scheduler_call(request);
  if (path == "/agent/register") return register_agent(parse_json(request.body));
  if (path == "/agent/update") return status_update(parse_json(request.body));
  const std::lock_guard lock(mutex_);
  if (path == "/state") return json_reply(state_view());
  if (path == "/slaves") return json_reply(slaves_view());
  return text_reply(404);
}

}  // namespace zq::calibration
