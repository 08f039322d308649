#include "agent/load/service/drivers.h"

#include <fmt/format.h>
#include <google/protobuf/wrappers.pb.h>

#include <deque>

#include "agent/base/url.h"
#include "agent/load/service/expected_page.h"
#include "agent/load/service/http_rules.h"
#include "agent/load/service/journey/journey_driver.h"
#include "agent/os/clocks.h"
#include "agent/query/client_attempt.h"

namespace zq {
namespace {

using zonequake::Observation;
using zonequake::ServiceClient;
using zonequake::ServiceReport;

constexpr const char* kGrpcStatus = "grpc-status";
constexpr const char* kGrpcMessage = "grpc-message";

// Prefixes a message with "not compressed" and its length, as gRPC's PROTOCOL-HTTP2.md describes.
std::string grpc_frame(const std::string& message) {
  std::string frame(1, '\0');
  for (const unsigned shift : {24U, 16U, 8U, 0U}) frame += static_cast<char>(message.size() >> shift);
  return frame + message;
}

// Health checks use libcurl, because gRPC's own channels would reconnect and balance as they see fit.
void make_health_check(zonequake::HttpQuery& request) {
  const Url url = parse_url(request.url());
  google::protobuf::BytesValue service;  // has the encoding of a HealthCheckRequest
  if (!url.path.empty()) service.set_value(url.path.substr(1));
  request.set_url(url.server + "/grpc.health.v1.Health/Check");
  request.set_method("POST");
  request.set_body(grpc_frame(service.SerializeAsString()));
  request.set_follow_redirects(false);
  (*request.mutable_headers())["content-type"] = "application/grpc";
  (*request.mutable_headers())["te"] = "trailers";
  request.add_want_headers(kGrpcStatus);
  request.add_want_headers(kGrpcMessage);
}

std::optional<std::string> flaw_of_health(const QueryResult& answer) {
  constexpr const char* kServing = "\x08\x01";  // an encoded HealthCheckResponse
  std::map<std::string, std::string> headers = answer.headers;
  if (!headers.contains(kGrpcStatus)) return "the response is not gRPC";
  if (headers[kGrpcStatus] != "0") return fmt::format("gRPC status {} {}", headers[kGrpcStatus], headers[kGrpcMessage]);
  if (answer.body != grpc_frame(kServing)) return "the health status is not SERVING";
  return std::nullopt;
}

// Sends requests over HTTP, or only connects.
class NetworkDriver : public RequestDriver {
 public:
  NetworkDriver(const zonequake::Query& query, HttpClient& http)
      : service_(query.service()), wanted_text_(query.http().look_for()), request_(query), http_(http), page_(query) {
    request_.clear_service();  // each attempt copies the request
    if (!request_.has_http()) return;
    request_.mutable_http()->clear_look_for();  // a failure quotes the body
    may_write_ = may_write(request_.http());
    if (service_.protocol() == ServiceClient::GRPC_HEALTH) make_health_check(*request_.mutable_http());
    for (unsigned i = 0; i < service_.sessions(); ++i) sessions_.emplace_back(callers_.detect_dead_peer());
  }

  std::unique_ptr<Attempt> send(SessionNumber session) override {
    ClientOptions options =
        callers_.options(session ? *session : ++last_customer_, session ? &sessions_.at(*session) : nullptr);
    options.transport.sends_once = may_write_;
    return start_as_client(request_, http_, options);
  }

  void perform(const LoopState& state) override {
    is_baseline_ = state.is_baseline;
    http_.perform();
  }

  std::optional<RequestFlaw> flaw_of(const QueryResult& answer) override {
    if (!request_.has_http()) return std::nullopt;
    if (std::optional<std::string> detail = flaw_of_content(answer)) return RequestFlaw{std::move(*detail)};
    if (!wanted_text_.empty()) return std::nullopt;
    return flaw_of_page(page_, request_.http(), answer, is_baseline_);
  }

  void complete(ServiceReport& report) override {
    if (request_.http().follow_redirects()) describe_page(page_, report);
    for (KeptConnection& session : sessions_) {
      if (session.take_dead_peer())
        report.mutable_intervals()->rbegin()->set_hanging_ns(Nanos(kDeadPeerTimeout).count());
    }
  }

 private:
  [[nodiscard]] std::optional<std::string> flaw_of_content(const QueryResult& answer) const {
    if (!has_wanted_status(request_.http(), service_.status(), answer)) return answer.body;
    if (service_.protocol() == ServiceClient::GRPC_HEALTH) return flaw_of_health(answer);
    if (answer.body.find(wanted_text_) != std::string::npos) return std::nullopt;
    return fmt::format("the body lacks '{}': {}", wanted_text_, answer.body);
  }

  const ServiceClient service_;
  const std::string wanted_text_;
  zonequake::Query request_;
  HttpClient& http_;
  ExpectedPage page_;
  Callers callers_{service_};
  bool may_write_ = false, is_baseline_ = true;
  std::deque<KeptConnection> sessions_;
  std::size_t last_customer_ = service_.sessions();
};

}  // namespace

Observation try_request(const zonequake::Query& query, HttpClient& http) {
  constexpr std::size_t kLongestShown = 4096;
  if (query.service().has_journey()) return try_journey(query, http);
  NetworkDriver driver(query, http);
  const MonoTime deadline = mono_now() + std::chrono::milliseconds(query.service().trial_timeout_ms());
  const std::unique_ptr<Attempt> request = driver.send(std::nullopt);
  std::optional<QueryResult> result;
  for (std::vector<DescriptorWait> waits;; waits.clear()) {
    driver.perform({});
    result = request->advance();
    if (!result && mono_now() >= deadline) result = request->time_out();
    if (result) break;
    request->collect(waits);
    http.wait(waits, std::min(deadline, request->wake_at()));
  }
  Observation seen;
  ServiceReport::Exchange& exchange = *seen.mutable_service()->add_exchanges();
  const std::string& method = query.http().method();
  exchange.set_request(query.has_http() ? fmt::format("{} {}", method.empty() ? "GET" : method, query.http().url())
                                        : "connect to " + join_host_port(query.tcp().host(), query.tcp().port()));
  const bool is_answer = result->outcome == Observation::ANSWER;
  if (is_answer && query.has_http())
    exchange.set_response(fmt::format("status {}\n{}", result->status, result->body.substr(0, kLongestShown)));
  const std::optional<RequestFlaw> flaw = is_answer ? driver.flaw_of(*result) : RequestFlaw{result->error};
  if (!flaw) return seen;
  const bool is_refusal = is_answer && flaw->detail == result->body;
  exchange.set_failure(is_refusal ? fmt::format("status {}", result->status) : flaw->detail.substr(0, kLongestShown));
  seen.mutable_service()->add_failures()->set_status(result->status);
  return seen;
}

std::unique_ptr<RequestDriver> make_driver(const zonequake::Query& query, HttpClient& http) {
  if (query.service().has_journey()) return make_journey_driver(query, http);
  return std::make_unique<NetworkDriver>(query, http);
}

}  // namespace zq
