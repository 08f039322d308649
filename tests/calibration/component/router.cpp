#include "controller/systems/common/json.h"
#include "tests/calibration/component/component.h"
#include "tests/calibration/scheduler/http_client.h"

namespace zq::calibration {

using nlohmann::json;

namespace {

constexpr Nanos kValid = std::chrono::seconds(5);  // as Admin Router's "resolver" caches it
constexpr std::string_view kMesos = "/mesos/";

scheduler::HttpReply pass(const scheduler::HttpRequest& request, const std::string& url) {
  scheduler::HttpCall call;
  call.method = request.method;
  call.url = url;
  call.body = request.body;
  for (const char* const name : {"accept", "content-type"}) {
    const auto found = request.headers.find(name);
    if (found != request.headers.end()) call.headers.insert(*found);
  }
  scheduler::HttpClient client;
  const auto answer = client.call(call);
  if (!answer) return component_reply(answer.error().code == ErrorCode::kTimeout ? 504 : 502, "");
  return component_reply(answer->status, answer->body);
}

// Returns the node's own Mesos-DNS record of leader.mesos.
std::optional<std::string> ask_for_leader() {
  scheduler::HttpCall call;
  call.url = fmt::format("http://127.0.0.1:{}/v1/hosts/leader.mesos", kDnsPort);
  scheduler::HttpClient client;
  const auto answer = client.call(call);
  if (!answer || answer->status != 200) return std::nullopt;
  const json records = parse_json(answer->body);
  if (!records.is_array() || records.empty()) return std::nullopt;
  auto address = json_string(records.front(), {"ip"});
  return address && !address->empty() ? address : std::nullopt;
}

}  // namespace

scheduler::HttpReply component_reply(int status, const std::string& body) { return {.status = status, .body = body}; }

Status Router::start() {
  ZQ_TRY(server_,
         scheduler::HttpServer::listen(options_.ip, kRouterPort,
                                       [this](const scheduler::HttpRequest& request) { return handle(request); }));
  return {};
}

std::optional<std::string> Router::resolve() {
  const std::lock_guard lock(mutex_);
  const bool keeps = options_.defects.has(Defect::kRouterKeepsOldLeader);
  if (leader_ && (keeps || mono_now() - resolved_ < kValid)) return leader_;
  leader_ = ask_for_leader();
  resolved_ = mono_now();
  return leader_;
}

scheduler::HttpReply Router::handle(const scheduler::HttpRequest& request) {
  if (request.target.starts_with("/system/health/")) {
    return pass(request, fmt::format("http://{}:{}{}", options_.ip, kHealthPort, request.target));
  }
  if (!request.target.starts_with(kMesos)) return component_reply(404, "");
  const auto leader = resolve();
  if (!leader) return component_reply(502, "");
  return pass(request,
              fmt::format("http://{}:5050/{}", *leader, std::string_view(request.target).substr(kMesos.size())));
}

}  // namespace zq::calibration
