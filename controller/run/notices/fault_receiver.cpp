#include "controller/run/notices/fault_receiver.h"

#include <algorithm>

#include "agent/base/url.h"
#include "controller/run/clock.h"
#include "controller/systems/common/json.h"

namespace zq {

Status FaultReceiver::deliver(const FaultUpdate& update, MonoTime deadline) {
  if (!notice_.alertmanager.empty()) return silence(update, deadline);
  if (update.state == FaultUpdate::State::kInForce) return {};
  if (!notice_.grafana.empty()) return annotate(update, deadline);
  return send_message(notice_, update.message, deadline);
}

Status FaultReceiver::annotate(const FaultUpdate& update, MonoTime deadline) {
  constexpr std::chrono::milliseconds kUnit{1};
  const std::string url = notice_.grafana + "/api/annotations";
  const nlohmann::json body{
      {"time", update.from / kUnit}, {"timeEnd", update.until / kUnit}, {"tags", update.tags}, {"text", update.title}};
  std::string& id = ids_[update.fault];
  if (!id.empty()) {
    ZQ_RETURN_IF_ERROR(call_receiver(notice_, "PATCH", url + "/" + id, body, deadline));
    return {};
  }
  ZQ_TRY(const nlohmann::json created, call_receiver(notice_, "POST", url, body, deadline));
  const nlohmann::json* const number = json_at(created, {"id"});
  if (number == nullptr || !number->is_number_integer())
    return fail(ErrorCode::kUnavailable, "the response has no annotation ID; check the URL");
  id = number->dump();
  return {};
}

Status FaultReceiver::silence(const FaultUpdate& update, MonoTime deadline) {
  // Alertmanager rejects a silence that has ended by the time the request arrives.
  constexpr Nanos kShortest = std::chrono::milliseconds(500);
  const Nanos now{real_clock.wall_ns()};
  Nanos end = update.until + notice_.grace;
  if (!update.is_over()) {
    end = std::min(end, now + kSilenceLease);
  } else if (update.state != FaultUpdate::State::kEnded) {
    end = now;  // something went wrong, so the alerts matter at once
  }
  const bool has_ended = end < now + kShortest;
  const std::string api = notice_.alertmanager + "/api/v2";
  std::string& id = ids_[update.fault];
  nlohmann::json body;
  if (id.empty()) {
    body = {{"startsAt", format_wall(update.from.count())}, {"createdBy", "zonequake"}, {"comment", update.title}};
    for (const auto& [name, value] : notice_.silence)
      body["matchers"].push_back({{"name", name}, {"value", value}, {"isRegex", true}});
  } else {
    // Alertmanager updates a silence in place only if it keeps the start time that the server chose.
    const std::string url = api + "/silence/" + percent_encoded(id);
    ZQ_TRY(body, call_receiver(notice_, "GET", url, {}, deadline));
    if (!body.is_object()) return fail(ErrorCode::kUnavailable, "the response is not a silence; check the URL");
    // An operator may have expired it on purpose.
    if (json_string(body, {"status", "state"}) == "expired") return {};
    if (has_ended && update.is_over()) ZQ_RETURN_IF_ERROR(call_receiver(notice_, "DELETE", url, {}, deadline));
  }
  if (has_ended) return {};
  body["endsAt"] = format_wall(end.count());
  ZQ_TRY(const nlohmann::json stored, call_receiver(notice_, "POST", api + "/silences", body, deadline));
  id = json_string(stored, {"silenceID"}).value_or("");
  if (id.empty()) return fail(ErrorCode::kUnavailable, "the response has no silence ID; check the URL");
  return {};
}

}  // namespace zq
