// POST /api/v1 at the leader.
#include <fmt/format.h>

#include <cstdio>

#include "controller/systems/common/json.h"
#include "tests/calibration/master/master.h"

namespace zq::calibration {

using nlohmann::json;

scheduler::HttpReply Master::operator_call(const Request& request) {
  if (request.method != "POST") return text_reply(405, "Expecting one of { 'POST' }");
  const json call = parse_json(request.body);
  const auto type = json_string(call, {"type"});
  if (!type) return text_reply(400, "Failed to parse body into a call");
  const auto answer = [&](const char* key, json value) {
    return json_reply({{"type", *type}, {key, std::move(value)}});
  };
  if (*type == "SUBSCRIBE") return operator_stream();
  if (*type == "MARK_AGENT_GONE") {
    // The hook's witness looks for this line.
    fmt::print(stderr, "{} Processing call MARK_AGENT_GONE\n", std::time(nullptr));
    return mark_gone(call);
  }
  // The request names no weights: nothing changes, but the registry is written all the same.
  if (*type == "UPDATE_WEIGHTS") {
    registrar_->apply([](Registry&) {});
    return text_reply(200);
  }
  const std::lock_guard lock(mutex_);
  if (*type == "GET_MASTER") {
    return answer("get_master", {{"master_info", info_}, {"elected_time", elected_time_}});
  }
  if (*type == "GET_FRAMEWORKS") return answer("get_frameworks", v1_frameworks());
  return text_reply(400, "Failed to validate master::Call: '" + *type + "' is not a call of ours");
}

scheduler::HttpReply Master::operator_stream() {
  const auto stream = std::make_shared<RecordStream>();
  {
    const std::lock_guard lock(mutex_);
    stream->push({{"type", "SUBSCRIBED"},
                  {"subscribed", {{"get_state", v1_state()}, {"heartbeat_interval_seconds", kHeartbeatSeconds}}}});
    stream->push({{"type", "HEARTBEAT"}});
    operators_.push_back(stream);
  }
  Reply reply;
  reply.stream = [this, stream](const scheduler::WriteChunk& write) {
    stream->serve(write);
    const std::lock_guard lock(mutex_);
    std::erase(operators_, stream);
  };
  return reply;
}

}  // namespace zq::calibration
