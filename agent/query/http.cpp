#include "agent/query/http.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <strings.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <stdexcept>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/clocks.h"
#include "agent/os/socket_address.h"
#include "agent/query/unanswered_ports.h"

namespace zq {
namespace {

using zonequake::Observation;

constexpr Nanos kConnectPollInterval = std::chrono::milliseconds(50);
constexpr Nanos kResumeInterval = std::chrono::milliseconds(100);
constexpr std::size_t kMaxUnixPath = sizeof(sockaddr_un::sun_path) - 1;
// Firewalls refuse a request without this header, and some one that does not begin like a browser's.
constexpr const char* kUserAgent = "Mozilla/5.0 (compatible; zonequake)";

// libcurl must be initialised once before any thread uses it.
void init_curl_once() {
  static const CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (code != CURLE_OK) throw std::runtime_error("libcurl cannot be initialised");
}

// Returns this distribution's file of trusted certificates, or null. The libcurl bundled with zonequake's releases
// knows only Debian's path.
const char* system_ca_bundle() {
  for (const char* const path :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"}) {
    if (::access(path, R_OK) == 0) return path;
  }
  return nullptr;
}

QueryResult closed_result(std::string why) {
  return {.outcome = Observation::REFUSED, .error = std::move(why), .was_accepted = true};
}

// Returns whether the text is a token as defined in RFC 9110, section 5.6.2.
bool is_token(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           std::string_view("!#$%&'*+-.^_`|~").find(letter) != std::string_view::npos;
  });
}

// The kernel routes from a loopback address only to this namespace. Connecting a UDP socket tests that, and sends
// nothing.
void bind_if_routable(int socket, const IpAddress& source, const curl_sockaddr& server) {
  const SocketAddress own = socket_address(source, 0);
  const auto bind = [&](int fd) {
    return ::bind(fd, reinterpret_cast<const sockaddr*>(&own.storage), own.length) == 0;
  };
  const UniqueFd trial(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (bind(trial.get()) && ::connect(trial.get(), &server.addr, server.addrlen) == 0) bind(socket);
}

}  // namespace

bool has_header(const zonequake::HttpQuery& request, const char* name) {
  return std::ranges::any_of(request.headers(),
                             [name](const auto& header) { return strcasecmp(header.first.c_str(), name) == 0; });
}

HttpTransfer::~HttpTransfer() {
  // libcurl 7.88 calls no CURLOPT_CLOSESOCKETFUNCTION for a socket that never connected.
  if (!result_ && last_socket_ >= 0) remember_if_unanswered(last_socket_);
  if (multi_ != nullptr) curl_multi_remove_handle(multi_, easy_.get());
}

std::size_t HttpTransfer::take_body(char* data, std::size_t size, std::size_t count, void* self) {
  auto& transfer = *static_cast<HttpTransfer*>(self);
  const std::size_t length = size * count;
  if (transfer.is_streaming()) {
    transfer.transport_.stream->received.append(data, length);
    return length;
  }
  if (transfer.on_body_ && transfer.status() == 200) return transfer.on_body_({data, length}) ? length : 0;
  if (transfer.body_.size() + length > (transfer.transport_.max_body_mib << 20)) {
    transfer.too_large_ = true;
    return 0;  // libcurl ends the transfer with an error
  }
  transfer.body_.append(data, length);
  return length;
}

std::size_t HttpTransfer::give_unsent(char* data, std::size_t size, std::size_t count, void* self) {
  std::string& unsent = static_cast<HttpTransfer*>(self)->transport_.stream->unsent;
  const std::size_t length = unsent.copy(data, size * count);
  unsent.erase(0, length);
  return length == 0 ? CURL_READFUNC_PAUSE : length;
}

bool HttpTransfer::is_streaming() const {
  return transport_.stream != nullptr && status() == (transport_.stream->is_upgrade ? 101 : 200);
}

std::optional<QueryResult> HttpTransfer::advance() {
  HttpStream* const stream = transport_.stream;
  if (result_ || stream == nullptr) return std::move(result_);
  stream->is_open = is_streaming();
  // libcurl does not end a transfer whose upload is paused, even if the server has closed it.
  if (stream->is_upgrade && was_sent_ && (!stream->unsent.empty() || mono_now() >= resume_at_)) {
    resume_at_ = mono_now() + kResumeInterval;
    curl_easy_pause(easy_.get(), CURLPAUSE_CONT);
  }
  return std::nullopt;
}

curl_socket_t HttpTransfer::open_socket(void* self, curlsocktype, curl_sockaddr* address) {
  auto& transfer = *static_cast<HttpTransfer*>(self);
  if (transfer.must_not_send()) return CURL_SOCKET_BAD;
  transfer.needs_connection_ = transfer.transport_.only_reuses;
  if (transfer.needs_connection_) return CURL_SOCKET_BAD;
  const bool is_ip = address->family == AF_INET || address->family == AF_INET6;
  sockaddr_storage storage{};
  std::memcpy(&storage, &address->addr, std::min<std::size_t>(address->addrlen, sizeof(storage)));
  const IpAddress server = address_of(storage);
  if (std::string why = is_ip && transfer.rule_ ? transfer.rule_(server) : ""; !why.empty()) {
    transfer.forbidden_ = std::move(why);
    return CURL_SOCKET_BAD;
  }
  transfer.dialled_ = true;
  const int opened = ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
  if (opened < 0 || !is_ip) return opened;
  if (const auto& source = transfer.transport_.local_source) bind_if_routable(opened, *source, *address);
  transfer.last_socket_ = opened;
  transfer.new_sockets_.emplace_back(::fcntl(opened, F_DUPFD_CLOEXEC, 0));
  if (transfer.transport_.kept != nullptr) transfer.transport_.kept->watch(opened);
  return opened;
}

int HttpTransfer::before_sending(void* self, char*, char*, int, int) {
  auto& transfer = *static_cast<HttpTransfer*>(self);
  if (transfer.must_not_send()) return CURL_PREREQFUNC_ABORT;
  transfer.was_sent_ = true;
  return CURL_PREREQFUNC_OK;
}

Status HttpTransfer::prepare(const PinnedNames& names, Nanos time_limit) {
  const std::string& path = request_.unix_socket();
  if (path.size() > kMaxUnixPath)
    return fail(ErrorCode::kInput, "the unix socket path has {} bytes, above the kernel's limit of {}: {}", path.size(),
                kMaxUnixPath, path);
  easy_.reset(curl_easy_init());
  if (!easy_) return fail(ErrorCode::kInternal, "cannot create a request: libcurl is out of memory");
  const std::string& method = request_.method();
  if (!method.empty() && !is_token(method))
    return fail(ErrorCode::kInput, "'{}' is not a valid HTTP method; use a single word, like GET", method);
  const bool with_body = request_.parts().empty() &&
                         (!request_.body().empty() || method == "POST" || method == "PUT" || method == "PATCH");
  if (with_body && !has_header(request_, "content-type"))
    ZQ_RETURN_IF_ERROR(add_header("Content-Type", "application/json"));
  for (const auto& [name, value] : request_.headers()) ZQ_RETURN_IF_ERROR(add_header(name, value));
  for (const auto& header : request_.repeated_headers()) ZQ_RETURN_IF_ERROR(add_header(header.name(), header.value()));
  if (rule_ && !request_.proxy().empty())
    return fail(ErrorCode::kInput, "cannot use a proxy, which would hide where the request goes");
  if (transport_.stream != nullptr && transport_.stream->is_upgrade) ZQ_RETURN_IF_ERROR(set_upgrade());
  if (!request_.parts().empty()) ZQ_RETURN_IF_ERROR(set_parts());
  if (!request_.signing_key().empty()) ZQ_RETURN_IF_ERROR(set_signature());
  ZQ_RETURN_IF_ERROR(set_options(with_body));
  ZQ_RETURN_IF_ERROR(set_transport());
  return pin_host(names, time_limit);
}

// Pins the host's addresses in libcurl. The URL keeps the name, for the Host header and certificate verification.
Status HttpTransfer::pin_host(const PinnedNames& names, Nanos time_limit) {
  if (!request_.unix_socket().empty() || IpAddress::parse(url_.host)) return {};
  std::vector<std::string> addresses;
  for (const IpAddress& address : names.addresses_of(url_.host)) addresses.push_back(host_in_url(address.to_string()));
  if (addresses.empty()) return {};
  const std::string line = fmt::format("{}:{}:{}", url_.host, url_.port, fmt::join(addresses, ","));
  resolved_.reset(curl_slist_append(nullptr, line.c_str()));
  bool ok = resolved_ && curl_easy_setopt(easy_.get(), CURLOPT_RESOLVE, resolved_.get()) == CURLE_OK;
  has_several_addresses_ = addresses.size() > 1;
  if (has_several_addresses_) {
    const auto limit = std::chrono::ceil<std::chrono::milliseconds>(
        time_limit > Nanos(0) ? time_limit : Nanos(std::chrono::seconds(1)));
    ok = ok && curl_easy_setopt(easy_.get(), CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(limit.count())) == CURLE_OK;
  }
  if (!ok) return fail(ErrorCode::kInternal, "libcurl rejected the addresses of {}", url_.host);
  return {};
}

Status HttpTransfer::add_header(const std::string& name, const std::string& value) {
  // A line-based server such as Redis would execute a header name like "SET x" as a command.
  if (!is_token(name))
    return fail(ErrorCode::kInput,
                "'{}' is not a valid header name; write it without spaces or a colon, like Content-Type", name);
  // "Name;" is libcurl's syntax for a header with an empty value.
  const std::string line = value.empty() ? name + ";" : fmt::format("{}: {}", name, value);
  if (line.find_first_of("\r\n") != std::string::npos) return fail(ErrorCode::kInput, "a header contains a line break");
  // A request may have only one such header, to which libcurl adds the cookies of a kept-alive connection.
  if (strcasecmp(name.c_str(), "cookie") == 0 &&
      curl_easy_setopt(easy_.get(), CURLOPT_COOKIE, value.c_str()) == CURLE_OK)
    return {};
  curl_slist* longer = curl_slist_append(headers_.get(), line.c_str());
  if (longer == nullptr) return fail(ErrorCode::kInternal, "cannot add a header: libcurl is out of memory");
  (void)headers_.release();
  headers_.reset(longer);
  return {};
}

Status HttpTransfer::set_options(bool with_body) {
  CURL* easy = easy_.get();
  bool ok = true;
  const auto set = [&](CURLoption option, auto value) { ok = curl_easy_setopt(easy, option, value) == CURLE_OK && ok; };
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_PROXY, request_.proxy().c_str());  // also an empty one overrides the environment
  set(CURLOPT_NOPROXY, "");
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_FOLLOWLOCATION, 0L);
  set(CURLOPT_QUICK_EXIT, 1L);  // do not wait for a DNS lookup when cancelling
  set(CURLOPT_URL, request_.url().c_str());
  if (!request_.unix_socket().empty()) set(CURLOPT_UNIX_SOCKET_PATH, request_.unix_socket().c_str());
  set(CURLOPT_OPENSOCKETFUNCTION, &HttpTransfer::open_socket);
  set(CURLOPT_OPENSOCKETDATA, static_cast<void*>(this));
  set(CURLOPT_PREREQFUNCTION, &HttpTransfer::before_sending);
  set(CURLOPT_PREREQDATA, static_cast<void*>(this));
  if (with_body) {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body().size()));
    set(CURLOPT_POSTFIELDS, request_.body().c_str());
  } else if (request_.method() == "HEAD") {
    set(CURLOPT_NOBODY, 1L);  // or libcurl waits for a body that never comes
  }
  set(CURLOPT_CUSTOMREQUEST, request_.method().empty() ? "GET" : request_.method().c_str());
  set(CURLOPT_HTTPHEADER, headers_.get());
  set(CURLOPT_USERAGENT, kUserAgent);
  if (transport_.is_like_browser) {
    // A server that compresses a stream holds its messages back.
    if (transport_.stream == nullptr) set(CURLOPT_ACCEPT_ENCODING, "");
    if (transport_.kept == nullptr) set(CURLOPT_COOKIEFILE, "");  // enables cookies, without a file
    for (const std::string& cookie : transport_.cookies) set(CURLOPT_COOKIELIST, cookie.c_str());
  }
  set(CURLOPT_WRITEFUNCTION, &HttpTransfer::take_body);
  set(CURLOPT_WRITEDATA, static_cast<void*>(this));
  set(CURLOPT_PRIVATE, static_cast<void*>(this));
  set(CURLOPT_ERRORBUFFER, error_text_.data());
  if (!ok) return fail(ErrorCode::kInternal, "libcurl rejected the options of the request");
  return url_.scheme == "http" ? Status() : set_tls_options();
}

Status HttpTransfer::set_tls_options() {
  CURL* easy = easy_.get();
  bool ok = true;
  const auto set = [&](CURLoption option, auto value) { ok = curl_easy_setopt(easy, option, value) == CURLE_OK && ok; };
  if (!request_.server_name().empty()) {
    // libcurl verifies the URL's host, so the name goes there, and the connection is redirected.
    const std::string& url = request_.url();
    const std::string rest = url.substr(std::min(url.find('/', sizeof("https://")), url.size()));
    const std::string route = "::" + join_host_port(url_.host, url_.port);
    connect_to_.reset(curl_slist_append(nullptr, route.c_str()));
    ok = ok && connect_to_ && is_token(request_.server_name());
    set(CURLOPT_CONNECT_TO, connect_to_.get());
    set(CURLOPT_URL, ("https://" + request_.server_name() + rest).c_str());
  }
  const auto set_pem = [&](CURLoption option, std::string text) {
    curl_blob pem{.data = text.data(), .len = text.size(), .flags = CURL_BLOB_COPY};
    if (!text.empty()) set(option, &pem);
  };
  static const char* const bundle = system_ca_bundle();
  if (request_.ca_pem().empty()) set(CURLOPT_CAINFO, bundle);
  set_pem(CURLOPT_CAINFO_BLOB, request_.ca_pem());
  // With a directory of certificates, libcurl would parse the bundle again for each connection, which takes 30 ms.
  if (!request_.ca_pem().empty() || bundle != nullptr) set(CURLOPT_CAPATH, nullptr);
  set_pem(CURLOPT_SSLCERT_BLOB, request_.cert_pem());
  set_pem(CURLOPT_SSLKEY_BLOB, request_.key_pem());
  set(CURLOPT_KEYPASSWD, "");  // or OpenSSL prompts for the passphrase of an encrypted key
  if (request_.insecure()) {
    set(CURLOPT_SSL_VERIFYPEER, 0L);
    set(CURLOPT_SSL_VERIFYHOST, 0L);
  }
  if (!ok) return fail(ErrorCode::kInternal, "libcurl rejected the TLS options of the request");
  return {};
}

// After the status 101, libcurl passes on all bytes as the response's body. An upload without a length or an encoding
// does the same in the other direction.
Status HttpTransfer::set_upgrade() {
  bool ok = true;
  for (const char* const omitted : {"Expect:", "Transfer-Encoding:"}) {
    curl_slist* const longer = curl_slist_append(headers_.get(), omitted);
    ok = ok && longer != nullptr;
    if (!headers_) headers_.reset(longer);
  }
  const auto set = [&](CURLoption option, auto value) {
    return curl_easy_setopt(easy_.get(), option, value) == CURLE_OK;
  };
  if (ok && set(CURLOPT_UPLOAD, 1L) && set(CURLOPT_READFUNCTION, &HttpTransfer::give_unsent) &&
      set(CURLOPT_READDATA, static_cast<void*>(this)))
    return {};
  return fail(ErrorCode::kInternal, "libcurl rejected the options of the stream");
}

Status HttpTransfer::set_parts() {
  parts_.reset(curl_mime_init(easy_.get()));
  bool ok = parts_ != nullptr;
  for (const zonequake::HttpQuery::Part& wanted : request_.parts()) {
    if (wanted.type().find_first_of("\r\n") != std::string::npos)
      return fail(ErrorCode::kInput, "the type of a part contains a line break");
    curl_mimepart* const part = curl_mime_addpart(parts_.get());
    ok = ok && curl_mime_name(part, wanted.name().c_str()) == CURLE_OK &&
         curl_mime_data(part, wanted.content().data(), wanted.content().size()) == CURLE_OK &&
         (wanted.file_name().empty() || curl_mime_filename(part, wanted.file_name().c_str()) == CURLE_OK) &&
         (wanted.type().empty() || curl_mime_type(part, wanted.type().c_str()) == CURLE_OK);
  }
  if (ok && curl_easy_setopt(easy_.get(), CURLOPT_MIMEPOST, parts_.get()) == CURLE_OK) return {};
  return fail(ErrorCode::kInternal, "libcurl rejected the parts of the request");
}

Status HttpTransfer::set_signature() {
  // S3 requires this header, which libcurl adds by itself only from release 8 on.
  constexpr const char* kHashHeader = "x-amz-content-sha256";
  if (!has_header(request_, kHashHeader)) ZQ_RETURN_IF_ERROR(add_header(kHashHeader, sha256_hex(request_.body())));
  const std::string provider = fmt::format("aws:amz:{}:s3", request_.signing_region());
  if (curl_easy_setopt(easy_.get(), CURLOPT_AWS_SIGV4, provider.c_str()) == CURLE_OK &&
      curl_easy_setopt(easy_.get(), CURLOPT_USERPWD, request_.signing_key().c_str()) == CURLE_OK)
    return {};
  return fail(ErrorCode::kInternal, "libcurl cannot sign the request");
}

std::vector<std::string> HttpTransfer::cookies() const {
  curl_slist* first = nullptr;
  if (transport_.is_like_browser) curl_easy_getinfo(easy_.get(), CURLINFO_COOKIELIST, &first);
  const std::unique_ptr<curl_slist, FreedBy<curl_slist_free_all>> owner(first);
  std::vector<std::string> lines;
  for (const curl_slist* line = first; line != nullptr; line = line->next) lines.emplace_back(line->data);
  return lines;
}

Status HttpTransfer::set_transport() {
  const auto set = [&](CURLoption option, long value) {
    return curl_easy_setopt(easy_.get(), option, value) == CURLE_OK;
  };
  // With "prior knowledge", libcurl 7.88 starts HTTP/2 again on an open connection, which breaks it.
  const auto http2 = transport_.only_reuses ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;
  const bool is_apart = transport_.kept == nullptr || transport_.stream != nullptr;
  const bool connects = is_apart || (transport_.http2 && !transport_.only_reuses);
  const bool ok = (transport_.kept == nullptr || transport_.kept->attach(easy_.get())) &&
                  set(CURLOPT_FORBID_REUSE, is_apart ? 1 : 0) && set(CURLOPT_FRESH_CONNECT, connects ? 1 : 0);
  if (ok && set(CURLOPT_HTTP_VERSION, transport_.http2 ? http2 : CURL_HTTP_VERSION_1_1)) return {};
  return fail(ErrorCode::kInternal, "libcurl rejected the options of the connection");
}

Remainder HttpTransfer::give_up() {
  // HTTP/2 cancels a request and keeps the connection, unless nothing would end that if its peer is dead.
  if (!transport_.http2 || !transport_.kept->detects_dead_peer())
    curl_easy_setopt(easy_.get(), CURLOPT_FORBID_REUSE, 1L);
  if (transport_.http2 || !was_sent_) return Remainder::kNothing;
  // The first line of a late response ends the transfer, so that its cookies do not reach the session.
  const curl_write_callback refuse = [](char*, std::size_t, std::size_t, void*) -> std::size_t { return 0; };
  curl_easy_setopt(easy_.get(), CURLOPT_HEADERFUNCTION, refuse);
  transport_.sends_once = true;
  return Remainder::kConnection;
}

std::string HttpTransfer::peer() const {
  const char* address = nullptr;
  long port = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_PRIMARY_IP, &address);
  curl_easy_getinfo(easy_.get(), CURLINFO_PRIMARY_PORT, &port);
  return address == nullptr || *address == '\0' || port <= 0 ? "" : join_host_port(address, port);
}

// Polls while connecting, because libcurl 7.88 does not wake up when an address other than the first connects.
MonoTime HttpTransfer::wake_at() const {
  if (resume_at_ != MonoTime{} && !result_) return resume_at_;
  curl_off_t connected_us = 0;
  if (has_several_addresses_) {
    curl_easy_getinfo(easy_.get(), CURLINFO_CONNECT_TIME_T, &connected_us);
  }
  const bool dials = has_several_addresses_ && connected_us == 0 && !result_;
  return dials ? mono_now() + kConnectPollInterval : MonoTime::max();
}

int HttpTransfer::status() const {
  long status = 0;
  if (easy_) curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
  return static_cast<int>(status);
}

std::string HttpTransfer::content_type() const {
  const char* type = nullptr;
  if (easy_) curl_easy_getinfo(easy_.get(), CURLINFO_CONTENT_TYPE, &type);
  return type == nullptr ? "" : type;
}

std::map<std::string, std::string> HttpTransfer::headers() const {
  std::map<std::string, std::string> found;
  if (!easy_ || request_.want_headers().empty()) return found;
  constexpr unsigned kOrigins = CURLH_HEADER | CURLH_TRAILER;
  for (curl_header* header = nullptr; (header = curl_easy_nextheader(easy_.get(), kOrigins, -1, header)) != nullptr;) {
    for (const std::string& name : request_.want_headers()) {
      if (name != "*" && strcasecmp(name.c_str(), header->name) != 0) continue;
      const auto [entry, is_new] = found.try_emplace(name == "*" ? lower_case(header->name) : name);
      entry->second += (is_new ? "" : ", ") + std::string(header->value);
    }
  }
  return found;
}

void HttpTransfer::finish(CURLcode code) {
  result_ = code == CURLE_OK ? answer() : broken(code);
  result_->peer = peer();
  result_->needs_connection = needs_connection_;
}

QueryResult HttpTransfer::answer() {
  long version = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_HTTP_VERSION, &version);
  if (transport_.http2 && version != CURL_HTTP_VERSION_2_0)
    return {.error = "the server does not offer HTTP/2", .clients_fail_too = true};
  if (request_.has_look_for() && body_ != request_.look_for())
    body_ = body_.find(request_.look_for()) == std::string::npos ? "" : request_.look_for();
  const char* redirect = nullptr;
  curl_easy_getinfo(easy_.get(), CURLINFO_REDIRECT_URL, &redirect);
  return {.outcome = Observation::ANSWER,
          .status = status(),
          .body = std::move(body_),
          .headers = headers(),
          .redirect = redirect == nullptr ? "" : redirect,
          .cookies = cookies()};
}

QueryResult HttpTransfer::broken(CURLcode code) {
  long os_error = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_OS_ERRNO, &os_error);
  const int error_number = static_cast<int>(os_error);
  if (!forbidden_.empty() && !dialled_) return failed_result(forbidden_);
  if (must_not_send() && (code == CURLE_COULDNT_CONNECT || code == CURLE_ABORTED_BY_CALLBACK))
    return closed_result("the server closed the connection without a response");
  if (too_large_) return failed_result(fmt::format("the answer is larger than {} MiB", transport_.max_body_mib));
  if (!request_.unix_socket().empty() && code == CURLE_COULDNT_CONNECT &&
      (error_number == 0 || error_number == EAGAIN)) {
    // If the accept queue is full, connect() returns EAGAIN. libcurl treats that as a pending connection and then finds
    // it closed, without an errno.
    return {.outcome = Observation::TIMED_OUT,
            .error = "the socket's accept queue is full: the server does not accept connections"};
  }
  QueryResult failed = failed_result(curl_easy_strerror(code));
  failed.clients_fail_too = code != CURLE_OUT_OF_MEMORY && code != CURLE_COULDNT_CONNECT &&
                            code != CURLE_SSL_CACERT_BADFILE && code != CURLE_SSL_CERTPROBLEM;
  switch (code) {
    case CURLE_GOT_NOTHING:
      return closed_result("the connection was closed without an answer");
    case CURLE_PARTIAL_FILE:
      return closed_result("the connection was closed in the middle of the answer");
    case CURLE_OPERATION_TIMEDOUT:
      return time_out();
    case CURLE_COULDNT_CONNECT:
      if (error_number != 0) return result_of_errno(error_number);
      break;
    case CURLE_RECV_ERROR:
    case CURLE_SEND_ERROR:
      // With TLS 1.3 a server rejects the client's certificate only after the handshake. Any errno then belongs to an
      // address that was tried earlier.
      if (std::strstr(error_text_.data(), " alert ") != nullptr) {
        return closed_result(
            "the server ended the TLS session; check whether it needs a (different) client "
            "certificate ('cert' and 'key')");
      }
      if (error_number != 0) return result_of_errno(error_number);
      return closed_result("the connection was lost");
    case CURLE_SSL_CONNECT_ERROR:
      if (error_number != 0) return result_of_errno(error_number);
      [[fallthrough]];
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CERTPROBLEM:
      // Use libcurl's error text only here: elsewhere it has timings, so a repeated failure would look like a new one.
      if (error_text_[0] != '\0') failed.error = error_text_.data();
      failed.cause = zonequake::ServiceReport::TLS;
      break;
    default:
      break;
  }
  return failed;
}

QueryResult HttpTransfer::time_out() {
  curl_off_t connected_us = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_CONNECT_TIME_T, &connected_us);
  const bool is_connected = connected_us > 0 || was_sent_;
  const char* why = status() != 0  ? "only a part of the answer came in time"
                    : is_connected ? "connected, but no answer came in time"
                                   : "no connection in time";
  return {.outcome = Observation::TIMED_OUT, .error = why, .was_accepted = is_connected, .peer = peer()};
}

HttpClient::HttpClient(ConnectRule rule) : rule_(std::move(rule)) {
  init_curl_once();
  multi_ = curl_multi_init();
  if (multi_ == nullptr) throw std::bad_alloc();
}

HttpClient::~HttpClient() { curl_multi_cleanup(multi_); }

std::unique_ptr<HttpTransfer> HttpClient::start(const zonequake::HttpQuery& request, const PinnedNames& pinned,
                                                Nanos time_limit, BodySink on_body, HttpTransport transport) {
  std::unique_ptr<HttpTransfer> transfer(
      new HttpTransfer(request, std::move(transport), std::move(on_body), rule_, new_sockets_));
  if (const Status prepared = transfer->prepare(pinned, time_limit); !prepared) {
    transfer->result_ = failed_result(prepared.error().message);
    return transfer;
  }
  const CURLMcode code = curl_multi_add_handle(multi_, transfer->easy_.get());
  if (code == CURLM_OK)
    transfer->multi_ = multi_;
  else
    transfer->result_ = failed_result(curl_multi_strerror(code));
  return transfer;
}

std::string HttpClient::forbids(const std::vector<IpAddress>& addresses) const {
  for (const IpAddress& address : addresses) {
    if (std::string why = rule_ ? rule_(address) : ""; !why.empty()) return why;
  }
  return {};
}

void HttpClient::perform() {
  int running = 0;
  curl_multi_perform(multi_, &running);
  for (const UniqueFd& socket : new_sockets_) avoid_unanswered_ports(socket.get());
  new_sockets_.clear();
  int left = 0;
  while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
    if (message->msg != CURLMSG_DONE) continue;
    void* transfer = nullptr;
    const CURLcode code = message->data.result;  // the next libcurl call invalidates the message
    curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
    static_cast<HttpTransfer*>(transfer)->finish(code);
  }
}

void HttpClient::wait(const std::vector<DescriptorWait>& others, MonoTime until) {
  std::vector<curl_waitfd> waits;
  waits.reserve(others.size());
  for (const DescriptorWait& other : others)
    waits.push_back({.fd = other.fd,
                     .events = static_cast<short>(other.writable ? CURL_WAIT_POLLOUT : CURL_WAIT_POLLIN),
                     .revents = 0});
  curl_multi_poll(multi_, waits.data(), static_cast<unsigned>(waits.size()), poll_timeout(until), nullptr);
}

void HttpClient::wake() { curl_multi_wakeup(multi_); }

}  // namespace zq
