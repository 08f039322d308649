// Concurrent HTTP requests on one thread, over TCP, TLS and unix sockets (libcurl's multi interface). By default a
// request uses a new connection: after a partition, a reused one would wait out TCP's back-off and delay the recovery.
#pragma once

#include <curl/curl.h>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/time.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "agent/os/unique_fd.h"
#include "agent/query/attempt.h"
#include "agent/query/kept_connection.h"

namespace zq {

// Receives the body of a 200 response in chunks, instead of the result. Returning false ends the transfer. It is called
// from HttpClient::perform().
using BodySink = std::function<bool(std::string_view)>;

// Returns why connecting to an address is forbidden, or "" if it is allowed.
using ConnectRule = std::function<std::string(const IpAddress&)>;

// Returns whether the request has the header; `name` is case-insensitive.
[[nodiscard]] bool has_header(const zonequake::HttpQuery& request, const char* name);

// The two directions of a response that stays open. The transfer and its owner share them.
struct HttpStream {
  bool is_upgrade = false;  // it needs the status 101 instead of 200, and can then send
  bool is_open = false;
  std::string received = {}, unsent = {};
};

// How a request reaches its server.
struct HttpTransport {
  bool http2 = false;  // a response in another version is an error
  KeptConnection* kept = nullptr;
  // If `kept` is closed, the result has `needs_connection`. HTTP/2 needs this if `kept` is open.
  bool only_reuses = false;
  // Fails the request if `kept` closes before the response, where libcurl would send it again.
  bool sends_once = false;
  std::size_t max_body_mib = 8;  // a larger response is an error
  // The loopback address from which to connect, if the server has an IPv4 address of this network namespace.
  std::optional<IpAddress> local_source = {};
  HttpStream* stream = nullptr;           // it gets a connection of its own, and only the cookies of `kept`
  bool is_like_browser = false;           // it takes cookies, and asks for a compressed response
  std::vector<std::string> cookies = {};  // see QueryResult; only without `kept`, which has its own
};

// A running request. The destructor cancels it.
class HttpTransfer : public Attempt {
 public:
  ~HttpTransfer() override;

  std::optional<QueryResult> advance() override;
  [[nodiscard]] MonoTime wake_at() const override;
  // Returns the result once the request has ended. Redirects are not followed.
  [[nodiscard]] std::optional<QueryResult>& result() { return result_; }
  // Returns the response status, or 0 before the response begins.
  [[nodiscard]] int status() const;
  [[nodiscard]] std::string content_type() const;
  [[nodiscard]] std::map<std::string, std::string> headers() const;  // only the requested headers
  // Returns a TIMED_OUT result that says how far the request got.
  QueryResult time_out() override;
  [[nodiscard]] Remainder give_up() override;  // needs HttpTransport::kept

 private:
  friend class HttpClient;
  HttpTransfer(const zonequake::HttpQuery& request, HttpTransport transport, BodySink on_body, const ConnectRule& rule,
               std::vector<UniqueFd>& new_sockets)
      : request_(request),
        transport_(std::move(transport)),
        on_body_(std::move(on_body)),
        rule_(rule),
        new_sockets_(new_sockets) {}
  Status prepare(const PinnedNames& names, Nanos time_limit);
  Status pin_host(const PinnedNames& names, Nanos time_limit);
  Status add_header(const std::string& name, const std::string& value);
  Status set_options(bool with_body);
  Status set_tls_options();
  Status set_transport();
  Status set_upgrade();
  Status set_parts();
  Status set_signature();
  [[nodiscard]] std::vector<std::string> cookies() const;
  [[nodiscard]] bool is_streaming() const;
  [[nodiscard]] bool must_not_send() const { return was_sent_ && transport_.sends_once; }
  [[nodiscard]] std::string peer() const;
  [[nodiscard]] QueryResult answer();
  void finish(CURLcode code);
  [[nodiscard]] QueryResult broken(CURLcode code);
  static curl_socket_t open_socket(void* self, curlsocktype purpose, curl_sockaddr* address);
  static int before_sending(void* self, char* peer, char* local, int peer_port, int local_port);
  static std::size_t take_body(char* data, std::size_t size, std::size_t count, void* self);
  static std::size_t give_unsent(char* data, std::size_t size, std::size_t count, void* self);

  CURLM* multi_ = nullptr;  // the multi handle that runs this transfer
  std::unique_ptr<curl_slist, FreedBy<curl_slist_free_all>> headers_, resolved_, connect_to_;
  std::unique_ptr<curl_mime, FreedBy<curl_mime_free>> parts_;
  std::unique_ptr<CURL, FreedBy<curl_easy_cleanup>> easy_;
  const zonequake::HttpQuery request_;
  const Url url_ = parse_url(request_.url());
  HttpTransport transport_;
  const BodySink on_body_;
  const ConnectRule rule_;
  std::vector<UniqueFd>& new_sockets_;              // the client's
  int last_socket_ = -1;                            // libcurl owns it
  std::string forbidden_;                           // why connecting to an address was forbidden
  bool dialled_ = false;                            // an allowed address was tried
  std::array<char, CURL_ERROR_SIZE> error_text_{};  // libcurl's detailed error message
  std::string body_;
  MonoTime resume_at_{};  // of an upgraded connection's upload
  bool needs_connection_ = false;
  bool was_sent_ = false;
  bool too_large_ = false;
  bool has_several_addresses_ = false;
  std::optional<QueryResult> result_;
};

class HttpClient {
 public:
  // `rule` is checked for every address that a request connects to, including those resolved from names.
  explicit HttpClient(ConnectRule rule = {});
  ~HttpClient();  // all transfers must be destroyed first
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // Sets fixed addresses for host names. Other names are resolved asynchronously.
  void set_names(PinnedNames names) { names_ = std::move(names); }
  [[nodiscard]] const PinnedNames& names() const { return names_; }

  // Starts a request. A body is sent as application/json unless a header overrides that. An invalid request has a
  // FAILED result immediately. `time_limit` (0 = one second) is how long the caller will wait: each of the host's
  // addresses gets half of the remaining time to connect, and the last gets all of it.
  std::unique_ptr<HttpTransfer> start(const zonequake::HttpQuery& request, Nanos time_limit, BodySink on_body = {}) {
    return start(request, names_, time_limit, std::move(on_body));
  }
  // Starts a request that takes its host's fixed addresses from `pinned` instead of names().
  std::unique_ptr<HttpTransfer> start(const zonequake::HttpQuery& request, const PinnedNames& pinned, Nanos time_limit,
                                      BodySink on_body = {}, HttpTransport transport = {});
  // Returns why the client's address filter (ConnectRule) forbids one of the addresses; empty if it allows all.
  [[nodiscard]] std::string forbids(const std::vector<IpAddress>& addresses) const;
  // Advances all transfers and sets the results of those that ended.
  void perform();
  // Blocks until a transfer or one of `others` is ready, wake() is called, or `until` is reached.
  void wait(const std::vector<DescriptorWait>& others, MonoTime until);
  // Interrupts wait(). Any thread may call it.
  void wake();

 private:
  const ConnectRule rule_;
  CURLM* multi_;
  PinnedNames names_;
  std::vector<UniqueFd> new_sockets_;  // of this perform(); duplicates, because libcurl may close its own
};

}  // namespace zq
