#include "agent/query/client_attempt.h"

#include <fmt/format.h>
#include <strings.h>
#include <sys/eventfd.h>

#include <atomic>
#include <system_error>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"
#include "agent/query/tcp.h"

namespace zq {
namespace {

using zonequake::Observation;

constexpr int kMostRedirects = 10;
// A DNS lookup cannot be cancelled, so lookup threads pile up while the name servers are unreachable.
constexpr int kMostLookUps = 512;
std::atomic<int> running_look_ups{0};
// A lookup can take a minute, so this keeps a client well below kMostLookUps at any rate.
constexpr Nanos kLookUpSharedFor = std::chrono::milliseconds(250);

}  // namespace

// Shared with the thread that resolves the name, which may outlive the attempt.
struct PendingName {
  UniqueFd wake{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  MonoTime started = mono_now();
  FoundName found = {};  // valid once `done` is set
  std::atomic<bool> done{false};

  PendingName() { ++running_look_ups; }
  ~PendingName() { --running_look_ups; }
  PendingName(const PendingName&) = delete;
  PendingName& operator=(const PendingName&) = delete;
};

namespace {

Result<std::shared_ptr<PendingName>> start_look_up(const std::string& name, RecentLookUps* recent) {
  if (recent != nullptr) {
    std::erase_if(*recent, [](const auto& entry) { return mono_now() - entry.second->started >= kLookUpSharedFor; });
    if (const auto found = recent->find(name); found != recent->end()) return found->second;
  }
  auto pending = std::make_shared<PendingName>();
  if (!pending->wake || running_look_ups > kMostLookUps)
    return fail(ErrorCode::kUnavailable, "cannot start a DNS lookup: too many are running");
  try {
    Thread([pending, name] {
      pending->found = look_up_name(name);
      pending->done = true;
      (void)::eventfd_write(pending->wake.get(), 1);
    }).detach();
  } catch (const std::system_error& error) {
    return fail(ErrorCode::kUnavailable, "cannot start a DNS lookup: {}", error.what());
  }
  if (recent != nullptr) recent->emplace(name, pending);
  return pending;
}

QueryResult client_error(std::string why) { return {.outcome = Observation::CLIENT_ERROR, .error = std::move(why)}; }

QueryResult name_error(const FoundName& found) {
  QueryResult result = client_error(fmt::format("cannot resolve {}: {}", found.name, found.error));
  result.cause = zonequake::ServiceReport::NAME;
  return result;
}

bool is_same_origin(const zonequake::HttpQuery& a, const zonequake::HttpQuery& b) {
  const Url first = parse_url(a.url()), second = parse_url(b.url());
  return first.scheme == second.scheme && first.port == second.port &&
         lower_case(first.host) == lower_case(second.host);
}

// A server knows itself by the name in the Host header, so a redirect to that name stays with it.
std::string target_of_redirect(const zonequake::HttpQuery& request, const std::string& location) {
  const Url own = parse_url(request.url());
  for (const auto& [name, value] : request.headers()) {
    const std::string named = lower_case(own.scheme + "://" + value + "/");
    if (lower_case(name) == "host" && lower_case(location + "/").starts_with(named))
      return own.server + location.substr(named.size() - 1);
  }
  return location;
}

// Returns the request that follows a redirect (RFC 9110, section 15.4).
zonequake::HttpQuery redirected(const zonequake::HttpQuery& request, const QueryResult& answer) {
  zonequake::HttpQuery next = request;
  next.set_url(target_of_redirect(request, answer.redirect));
  const bool becomes_get =
      answer.status == 303 ? request.method() != "HEAD" : answer.status < 303 && request.method() == "POST";
  if (becomes_get) {
    next.clear_method();
    next.clear_body();
    next.clear_parts();
  }
  if (is_same_origin(request, next)) return next;
  // On a redirect to another origin, keep no header except Content-Type, because any other may hold a credential.
  next.clear_headers();
  for (const auto& [name, value] : request.headers()) {
    if (::strcasecmp(name.c_str(), "content-type") == 0) (*next.mutable_headers())[name] = value;
  }
  next.clear_cert_pem();
  next.clear_key_pem();
  next.clear_signing_key();
  return next;
}

class ClientAttempt : public Attempt {
 public:
  ClientAttempt(zonequake::Query query, HttpClient& http, ClientOptions options)
      : query_(std::move(query)),
        http_(http),
        options_(std::move(options)),
        deadline_(mono_now() + std::chrono::milliseconds(query_.timeout_ms())) {
    options_.transport.is_like_browser = true;
    begin();
  }

  void collect(std::vector<DescriptorWait>& waits) const override {
    if (pending_) return waits.push_back({.fd = pending_->wake.get()});
    request_->collect(waits);
  }
  [[nodiscard]] MonoTime wake_at() const override { return pending_ ? MonoTime::max() : request_->wake_at(); }

  std::optional<QueryResult> advance() override {
    while (true) {
      if (pending_) {
        if (!pending_->done) return std::nullopt;
        const FoundName found = std::exchange(pending_, nullptr)->found;
        if (found.addresses.empty()) return name_error(found);
        send(found.addresses);
      }
      std::optional<QueryResult> result = request_->advance();
      if (!result || is_abandoned_) return result;
      if (result->needs_connection) {
        resolve();
        continue;
      }
      if (result->clients_fail_too) result->outcome = Observation::CLIENT_ERROR;
      if (!follows(*result)) {
        if (redirects_ > 0) result->final_url = query_.http().url();
        result->is_of_later_get = query_.http().method() != first_method_;
        return result;
      }
      if (++redirects_ > kMostRedirects) return client_error(fmt::format("more than {} redirects", kMostRedirects));
      *query_.mutable_http() = redirected(query_.http(), *result);
      if (options_.transport.kept == nullptr) options_.transport.cookies = std::move(result->cookies);
      begin();
    }
  }

  [[nodiscard]] std::set<std::string> addresses() const override { return addresses_; }

  QueryResult time_out() override {
    if (!pending_) return request_->time_out();
    return {.outcome = Observation::TIMED_OUT, .error = fmt::format("cannot resolve {}: no answer in time", host())};
  }

  [[nodiscard]] Remainder give_up() override {
    is_abandoned_ = true;
    return pending_ ? Remainder::kNothing : request_->give_up();
  }

 private:
  [[nodiscard]] std::string host() const {
    return query_.has_tcp() ? query_.tcp().host() : parse_url(query_.http().url()).host;
  }

  // The tested service is not trusted, so it must not aim requests at whatever else this machine can reach.
  [[nodiscard]] bool may_connect(const IpAddress& address) const {
    if (contains(named_addresses_, address) || host() == named_host_) return true;
    return !address.means_this_machine() &&
           std::ranges::any_of(options_.declared, [&](const IpPrefix& prefix) { return prefix.contains(address); });
  }

  // Redirects on a unix socket are not followed, because they could bypass the node's list of allowed paths.
  [[nodiscard]] bool follows(const QueryResult& result) const {
    return !result.redirect.empty() && query_.http().follow_redirects() && query_.http().unix_socket().empty();
  }

  void begin() {
    HttpTransport transport = options_.transport;
    if (transport.kept == nullptr || transport.kept->names().addresses_of(host()).empty()) return resolve();
    if (redirects_ == 0) named_addresses_ = transport.kept->names().addresses_of(named_host_);
    // libcurl must not reconnect by itself, because the name may have other addresses by now.
    transport.only_reuses = true;
    request_ = http_.start(query_.http(), transport.kept->names(), deadline_ - mono_now(), {}, transport);
  }

  void resolve() {
    const std::string name = host();
    if (const auto known = PinnedNames().addresses_of(name); !known.empty()) return send(known);
    if (auto pending = start_look_up(name, options_.look_ups)) {
      pending_ = std::move(*pending);
    } else {
      request_ = start_known(failed_result(pending.error().message));
    }
  }

  void send(std::vector<IpAddress> addresses) {
    if (redirects_ == 0) named_addresses_ = addresses;
    std::erase_if(addresses, [this](const IpAddress& address) { return !may_connect(address); });
    if (addresses.empty()) {
      request_ = start_known(client_error(fmt::format("did not follow a redirect to {}, which has no declared address",
                                                      parse_url(query_.http().url()).server)));
      return;
    }
    for (const IpAddress& address : addresses) addresses_.insert(address.to_string());
    PinnedNames names;
    names.pin(host(), addresses);
    if (query_.has_http()) {
      if (options_.transport.kept != nullptr) options_.transport.kept->names().pin(host(), addresses);
      const Nanos time_limit = options_.address_timeout ? 2 * *options_.address_timeout : deadline_ - mono_now();
      request_ = http_.start(query_.http(), names, time_limit, {}, options_.transport);
    } else if (std::string why = http_.forbids(addresses); !why.empty()) {
      request_ = start_known(failed_result(std::move(why)));
    } else {
      request_ =
          std::make_unique<TcpExchange>(host(), query_.tcp().port(), std::nullopt, names, TcpExchange::kLargestAnswer,
                                        options_.address_timeout.value_or(TcpExchange::kAddressTimeout));
    }
  }

  zonequake::Query query_;  // changes with each redirect
  HttpClient& http_;
  ClientOptions options_;
  const MonoTime deadline_;
  const std::string named_host_ = host(), first_method_ = query_.http().method();
  std::vector<IpAddress> named_addresses_;
  bool is_abandoned_ = false;
  int redirects_ = 0;
  std::set<std::string> addresses_;
  std::shared_ptr<PendingName> pending_;  // the running DNS lookup; no request runs meanwhile
  std::unique_ptr<Attempt> request_;
};

}  // namespace

std::unique_ptr<Attempt> start_as_client(const zonequake::Query& query, HttpClient& http, ClientOptions options) {
  return std::make_unique<ClientAttempt>(query, http, std::move(options));
}

}  // namespace zq
