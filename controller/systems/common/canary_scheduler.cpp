#include "controller/systems/common/canary_scheduler.h"

#include "agent/toml/hint.h"
#include "controller/systems/registry.h"

namespace zq {

std::size_t count_canaries(const CanariesByZone& zones) {
  std::size_t count = 0;
  for (const auto& [zone, ids] : zones) count += ids.size();
  return count;
}

Result<SchedulerAnswer> Scheduler::send_to_any(const zonequake::HttpQuery& request) const {
  Result<SchedulerAnswer> last =
      fail(ErrorCode::kUnavailable, "the scheduler's [[system]] in the cluster file has no nodes");
  for (std::size_t node_index = 0; node_index < node_count_; ++node_index) {
    Result<SchedulerAnswer> answer = send_(node_index, request);
    if (!answer && answer.error().code == ErrorCode::kCancelled) return answer;
    if (answer && answer->status < 500) return answer;
    // Prefer a server error to a connection error: it is more informative.
    if (answer || !last) last = std::move(answer);
  }
  return last;
}

zonequake::HttpQuery scheduler_request(const std::string& method, const std::string& path, const std::string& body) {
  zonequake::HttpQuery request;
  request.set_method(method);
  request.set_url(path);
  request.set_body(body);
  (*request.mutable_headers())["Accept"] = "application/json";
  return request;
}

std::unexpected<Error> unexpected_answer(const std::string& what, const SchedulerAnswer& answer) {
  constexpr std::size_t kShown = 300;
  return fail(ErrorCode::kUnavailable, "{}: unexpected HTTP status {}: {}", what, answer.status,
              answer.body.substr(0, kShown));
}

std::unexpected<Error> not_ours(const AppSpec& app, const std::string& name) {
  return fail(ErrorCode::kExists,
              "{}: the app '{}' already exists and was not deployed by zonequake (it lacks the "
              "label {}={}), so it was not changed; give the [[app]] another name",
              app.position.to_string(), name, kCanaryLabel, kCanaryLabelValue);
}

Result<std::unique_ptr<Scheduler>> make_scheduler(const Cluster& cluster, const SystemSpec& system,
                                                  std::size_t node_count, SendToScheduler send) {
  const SystemKind* const kind = find_kind(system.kind);
  if (kind != nullptr && kind->make_scheduler != nullptr)
    return kind->make_scheduler(cluster, system, node_count, std::move(send));
  std::vector<std::string> able;
  for (const SystemKind* const other : system_kinds()) {
    if (other->make_scheduler != nullptr) able.emplace_back(other->name);
  }
  return fail(ErrorCode::kInput,
              "{}: cannot deploy canaries (zonequake's test apps) to system '{}' of kind {}; use a system of kind {}",
              system.position.to_string(), system.name, system.kind, join_or(able));
}

}  // namespace zq
