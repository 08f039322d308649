#include "agent/probe/service/sender.h"

#include <fmt/format.h>
#include <google/protobuf/wrappers.pb.h>

#include "agent/base/url.h"
#include "agent/probe/exec.h"

namespace zq {
namespace {

using zonequake::Observation;
using zonequake::ServiceProbe;
using zonequake::ServiceReport;

constexpr std::size_t kLongestDetail = 1024;  // see ServiceReport.Failure
constexpr const char* kGrpcStatus = "grpc-status";
constexpr const char* kGrpcMessage = "grpc-message";

// Prefixes a message with "not compressed" and its length, as gRPC's PROTOCOL-HTTP2.md describes.
std::string grpc_frame(const std::string& message) {
  std::string frame(1, '\0');
  for (const unsigned shift : {24U, 16U, 8U, 0U}) frame += static_cast<char>(message.size() >> shift);
  return frame + message;
}

// Health checks use libcurl, because gRPC's own channels would reconnect and balance as they see fit.
void make_health_check(zonequake::HttpProbe& request) {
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

std::optional<std::string> flaw_of_health(const ProbeResult& answer) {
  constexpr const char* kServing = "\x08\x01";  // an encoded HealthCheckResponse
  std::map<std::string, std::string> headers = answer.headers;
  if (!headers.contains(kGrpcStatus)) return "the response is not gRPC";
  if (headers[kGrpcStatus] != "0") return fmt::format("gRPC status {} {}", headers[kGrpcStatus], headers[kGrpcMessage]);
  if (answer.body != grpc_frame(kServing)) return "the health status is not SERVING";
  return std::nullopt;
}

ServiceReport::Cause failure_cause(const ProbeResult& result) {
  switch (result.outcome) {
    case Observation::ANSWER:
      return ServiceReport::RESPONSE;
    case Observation::TIMED_OUT:
      return ServiceReport::TIMEOUT;
    case Observation::FAILED:
      return ServiceReport::NOT_SENT;
    default:
      return result.cause;
  }
}

}  // namespace

RequestSender::RequestSender(zonequake::Probe probe, HttpClient& http)
    : probe_(std::move(probe)),
      wanted_text_(probe_.http().look_for()),
      http_(http),
      connections_(probe_.has_http() ? probe_.service().connections() : 0),
      programs_(probe_.has_exec() ? probe_.service().connections() : 0) {
  if (!probe_.has_http()) return;
  probe_.mutable_http()->clear_look_for();  // a failure quotes the body
  if (probe_.service().protocol() == ServiceProbe::GRPC_HEALTH) make_health_check(*probe_.mutable_http());
}

std::unique_ptr<Attempt> RequestSender::send(std::optional<std::size_t> connection) {
  if (probe_.has_exec())
    return connection ? start_program_request(probe_, programs_[*connection])
                      : start_exec(probe_.exec(), PinnedNames());
  // Few real clients leave a silent address within seconds, so a DNS record of a lost server must cause failures.
  return start_as_client(probe_, http_,
                         {.http2 = probe_.service().protocol() != ServiceProbe::PLAIN,
                          .kept = connection ? &connections_[*connection] : nullptr,
                          .look_ups = &look_ups_,
                          .address_timeout = kDeadPeerTimeout});
}

std::optional<std::string> RequestSender::flaw_of(const ProbeResult& answer) const {
  if (!probe_.has_http()) {
    if (answer.status == 0) return std::nullopt;
    return answer.error.empty() ? answer.body : answer.error;
  }
  const auto wanted = static_cast<int>(probe_.service().status());
  // Like the kubelet, a client accepts a redirect that it is not meant to follow.
  const bool is_usual = answer.status / 100 == 2 || (answer.status / 100 == 3 && !probe_.http().follow_redirects());
  if (wanted == 0 ? !is_usual : answer.status != wanted) return answer.body;
  if (probe_.service().protocol() == ServiceProbe::GRPC_HEALTH) return flaw_of_health(answer);
  // A maintenance page has the status 200 too.
  if (wanted_text_.empty() && !answer.moved_to.empty() && answer.moved_to != first_moved_to_.value_or(answer.moved_to))
    return fmt::format("redirected to {}, unlike at first; if that is a success, set `contains`", answer.moved_to);
  if (answer.body.find(wanted_text_) != std::string::npos) return std::nullopt;
  return fmt::format("the body lacks '{}': {}", wanted_text_, answer.body);
}

std::optional<RequestFailure> RequestSender::failure_of(const ProbeResult& result) {
  const std::optional<std::string> flaw = result.outcome == Observation::ANSWER ? flaw_of(result) : result.error;
  if (!flaw) {
    if (!first_moved_to_) first_moved_to_ = result.moved_to;
    return std::nullopt;
  }
  RequestFailure failure;
  failure.set_cause(failure_cause(result));
  failure.set_status(result.status);
  failure.set_peer(result.peer);
  failure.set_detail(flaw->substr(0, kLongestDetail));
  return failure;
}

std::vector<std::string> RequestSender::take_dead_peers() {
  std::vector<std::string> peers;
  for (KeptConnection& connection : connections_) {
    for (std::string& peer : connection.take_dead_peers()) peers.push_back(std::move(peer));
  }
  return peers;
}

}  // namespace zq
