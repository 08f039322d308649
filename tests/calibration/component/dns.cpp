#include <spdlog/spdlog.h>

#include <cstdlib>
#include <thread>

#include "controller/systems/common/endpoint.h"
#include "controller/systems/common/json.h"
#include "controller/systems/mesos/answers.h"
#include "tests/calibration/component/component.h"
#include "tests/calibration/mesos/candidacy.h"
#include "tests/calibration/scheduler/http_client.h"

namespace zq::calibration {

using nlohmann::json;

namespace {

constexpr Nanos kElectionLook = std::chrono::milliseconds(200);
constexpr Nanos kDetection = std::chrono::seconds(30);  // ZkDetectionTimeout

int whole_seconds(Nanos time) { return static_cast<int>(to_seconds(time)); }

}  // namespace

Status Dns::start() {
  // Other processes of the node ask at 127.0.0.1.
  ZQ_TRY(server_, scheduler::HttpServer::listen(
                      "0.0.0.0", kDnsPort, [this](const scheduler::HttpRequest& request) { return handle(request); }));
  std::thread([this] { follow_masters(); }).detach();
  return {};
}

scheduler::HttpReply Dns::handle(const scheduler::HttpRequest& request) {
  if (request.target == "/v1/version") {
    return component_reply(200, json{{"Service", "Mesos-DNS"}, {"Version", "v0.7.0"}}.dump());
  }
  if (request.target == "/v1/config") {
    return component_reply(200, json{{"RefreshSeconds", whole_seconds(options_.refresh)},
                                     {"StateTimeoutSeconds", whole_seconds(options_.state_timeout)},
                                     {"ZkDetectionTimeout", whole_seconds(kDetection)},
                                     {"HttpPort", kDnsPort}}
                                    .dump());
  }
  constexpr std::string_view kHosts = "/v1/hosts/";
  if (!request.target.starts_with(kHosts)) return component_reply(404, "");
  const std::string name = request.target.substr(kHosts.size());
  const std::lock_guard lock(mutex_);
  // Mesos-DNS answers for an unknown name with one record, which is empty.
  const bool known = name == "leader.mesos" && !address_.empty();
  return component_reply(
      200, json::array({{{"host", known ? "leader.mesos." : ""}, {"ip", known ? address_ : std::string()}}}).dump());
}

// Reads the leader's state when there is a new one, and every RefreshSeconds; one thing after the
// other, so that a leader that is silent holds up the next.
void Dns::follow_masters() {
  Candidacy candidacy(options_.zk, options_.session_timeout, std::nullopt);
  std::string leader;
  MonoTime read_at{};
  MonoTime seen_at = mono_now();
  for (;; std::this_thread::sleep_for(kElectionLook)) {
    const auto view = candidacy.look();
    const std::string id = json_string(view.leader, {"id"}).value_or("");
    if (id.empty()) {
      if (mono_now() - seen_at < kDetection) continue;
      spdlog::error("no leading master for {} s", whole_seconds(kDetection));
      spdlog::shutdown();
      std::_Exit(1);
    }
    seen_at = mono_now();
    if (id == leader && mono_now() - read_at < options_.refresh) continue;
    leader = id;
    read_state(view.leader);
    read_at = mono_now();
  }
}

// Records stay as they are when the leader's state cannot be read.
void Dns::read_state(const json& leader) {
  scheduler::HttpCall call;
  call.url = fmt::format("http://{}:{}/state", json_string(leader, {"address", "ip"}).value_or(""),
                         json_number(leader, {"address", "port"}).value_or(0));
  call.connect_timeout = call.timeout = options_.state_timeout;
  scheduler::HttpClient client;
  const auto answer = client.call(call);
  if (!answer || answer->status != 200) return;
  const auto named = json_string(parse_json(answer->body), {"leader"});
  if (!named) return;
  const std::lock_guard lock(mutex_);
  const std::string address = host_of_address(*named);
  if (address != address_) spdlog::info("leader.mesos is {}", address);
  address_ = address;
}

}  // namespace zq::calibration
