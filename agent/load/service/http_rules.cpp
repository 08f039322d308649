#include "agent/load/service/http_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace zq {
namespace {

// Spreads callers over 127.128.0.0/9, because nginx's ip_hash reads only the first three bytes.
// Every other one keeps the usual address, because a server may spare local callers a login or a limit.
std::optional<IpAddress> source_of(std::size_t caller) {
  if (caller % 2 == 0) return std::nullopt;
  constexpr std::uint32_t kNetwork = 0x7f800000, kHosts = 0x7fffff;  // without the broadcast address
  const std::size_t hash = std::hash<std::string>()(std::to_string(caller));
  return IpAddress::from_v4(kNetwork + static_cast<std::uint32_t>(hash % kHosts));
}

bool opens_stream(const zonequake::Journey::Step& step) {
  return step.kind() == zonequake::Journey::Step::WEBSOCKET || step.kind() == zonequake::Journey::Step::EVENTS;
}

const char* words_for(BodyKind kind) {
  constexpr std::array kWords{"an empty body", "JSON", "HTML or XML", "plain text or data"};
  return kWords.at(static_cast<std::size_t>(kind));
}

}  // namespace

Callers::Callers(const zonequake::ServiceClient& service)
    : uses_http2_(service.protocol() != zonequake::ServiceClient::PLAIN),
      varies_source_(service.varies_source()),
      detect_dead_peer_((uses_http2_ || std::ranges::any_of(service.journey().steps(), opens_stream)) &&
                        !service.waits_forever()) {
  for (const std::string& text : service.declared()) {
    if (const auto prefix = IpPrefix::parse(text)) declared_.push_back(*prefix);
  }
}

ClientOptions Callers::options(std::size_t caller, KeptConnection* kept) {
  const HttpTransport transport{
      .http2 = uses_http2_, .kept = kept, .local_source = varies_source_ ? source_of(caller) : std::nullopt};
  // Few real clients leave a silent address within seconds, so a DNS record of a lost server must cause failures.
  return {transport, declared_, &look_ups_, kDeadPeerTimeout};
}

bool may_write(const zonequake::HttpQuery& request) {
  return !request.method().empty() && request.method() != "GET" && request.method() != "HEAD";
}

bool has_wanted_status(const zonequake::HttpQuery& request, std::uint32_t wanted, const QueryResult& answer) {
  if (wanted != 0) return answer.status == static_cast<int>(wanted);
  // Like the kubelet, a client accepts a redirect that it is not meant to follow.
  return answer.status / 100 == 2 || (answer.status / 100 == 3 && !request.follow_redirects());
}

std::optional<RequestFlaw> flaw_of_page(ExpectedPage& page, const zonequake::HttpQuery& request,
                                        const QueryResult& answer, bool is_baseline) {
  const std::string& final_url = answer.final_url;
  std::string url = final_url.empty() ? request.url() : final_url;
  // A form that is shown again is another page than the answer to its POST.
  if (may_write(request) && final_url == request.url()) url += "#form";
  const MonoTime now = mono_now();
  const PageMatch match = page.match(url, now, is_baseline);
  if (const auto expected = page.expected_instead_of(answer.body, now); expected && match != PageMatch::kOther) {
    return RequestFlaw{
        fmt::format("answered with {}, but with {} in the baseline; if that is a success, set `contains`",
                    words_for(kind_of_body(answer.body)), words_for(*expected)),
        zonequake::ServiceReport::PAGE};
  }
  if (page.is_error(answer.body)) {
    return RequestFlaw{
        "answered with an error in its JSON, and without the baseline's data; if that is a success, set `contains`",
        zonequake::ServiceReport::PAGE};
  }
  if (match == PageMatch::kSame) return std::nullopt;
  const std::string name = name_of_page(parse_url(url));
  return RequestFlaw{
      fmt::format("answered from {}{}, unlike in the baseline; if that is a success, set `contains`", name,
                  name.ends_with("...") || url.find_first_of("?#") == url.npos ? "" : "..."),
      match == PageMatch::kSimilar ? zonequake::ServiceReport::SIMILAR_PAGE : zonequake::ServiceReport::PAGE};
}

void describe_page(const ExpectedPage& page, zonequake::ServiceReport& report) {
  report.set_other_page(page.other_page());
  report.set_ends_on_login(page.ends_on_login());
}

}  // namespace zq
