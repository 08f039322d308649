#include <array>
#include <utility>

#include "controller/systems/common/json.h"
#include "tests/calibration/component/component.h"
#include "tests/calibration/scheduler/http_client.h"

namespace zq::calibration {

using nlohmann::json;

namespace {

constexpr const char* kVersion = "2.2.1";

bool answers(const std::string& url) {
  scheduler::HttpCall call;
  call.url = url;
  call.connect_timeout = call.timeout = std::chrono::seconds(1);
  scheduler::HttpClient client;
  const auto answer = client.call(call);
  return answer && answer->status == 200;
}

}  // namespace

Status Health::start() {
  ZQ_TRY(server_,
         scheduler::HttpServer::listen(options_.ip, kHealthPort,
                                       [this](const scheduler::HttpRequest& request) { return handle(request); }));
  return {};
}

scheduler::HttpReply Health::handle(const scheduler::HttpRequest& request) {
  if (request.target != "/system/health/v1") return component_reply(404, "");
  const std::array<std::pair<const char*, std::string>, 2> units{{
      {"dcos-mesos-master.service", fmt::format("http://{}:5050/health", options_.ip)},
      {"dcos-mesos-dns.service", fmt::format("http://127.0.0.1:{}/v1/version", kDnsPort)},
  }};
  json list = json::array();
  for (const auto& [id, url] : units) {
    list.push_back({{"id", id}, {"health", answers(url) ? 0 : 1}, {"output", ""}});
  }
  return component_reply(200, json{{"units", list},
                                   {"hostname", options_.ip},
                                   {"ip", options_.ip},
                                   {"dcos_version", kVersion},
                                   {"node_role", "master"}}
                                  .dump());
}

}  // namespace zq::calibration
