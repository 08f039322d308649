#include "agent/session/listener.h"

#include <grpc/support/log.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>

#include "agent/api/identity.h"
#include "agent/api/tls.h"
#include "agent/base/ip.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/clocks.h"
#include "agent/os/file.h"
#include "agent/os/socket_address.h"
#include "agent/os/unix_socket.h"
#include "agent/session/configuration.h"

namespace zq {
namespace {

constexpr int kMaxRequestBytes = 64 << 20;  // fits a run with a million IP prefixes
constexpr std::int64_t kLastAnswersMs = 500;
constexpr int kUnacknowledgedMs = 20'000;  // TCP_USER_TIMEOUT, as gRPC sets it on its own sockets
constexpr Nanos kAcceptAgainAfter = std::chrono::milliseconds(10);
constexpr Nanos kTlsWarningEach = std::chrono::seconds(10);  // any host can cause one

Status check_tcp(const std::string& address) {
  const std::string_view port = split(address, ':').back();
  if (port != address && !parse_integer<std::uint16_t>(port)) {
    return fail(ErrorCode::kInput, "--listen {}: '{}' is not a port", address, port);
  }
  const auto endpoint = split_host_port(address, PortRule::kOptional);
  if (!endpoint || (endpoint->port == 0 && !address.ends_with(":0"))) {
    return fail(ErrorCode::kInput, "--listen {}: expected unix:/path or HOST:PORT", address);
  }
  if (const auto ip = IpAddress::parse(endpoint->host); !ip) {
    return std::unexpected(Error(ip.error()).with_context("--listen " + address));
  }
  return {};
}

Status check_identity(const std::string& identity) {
  const auto pem = read_file(identity);
  if (!pem) {
    return fail(ErrorCode::kInput,
                "cannot listen on TCP without a certificate, even on loopback: {}; create one with "
                "'zonequake agents pki issue agent NODE', or listen on unix:/PATH",
                pem.error().message);
  }
  auto certificate = read_certificate(*pem);
  if (!certificate) return std::unexpected(std::move(certificate).error().with_context(identity));
  if (certificate->identity.role != Role::kAgent) {
    return fail(ErrorCode::kInput, "{}: the certificate belongs to {}, an {}; expected an agent's", identity,
                certificate->identity.name, to_string(certificate->identity.role));
  }
  return check_guarded(identity, Content::kSecret);
}

std::shared_ptr<grpc::ServerCredentials> credentials_of(const std::string& identity) {
  grpc::experimental::TlsServerCredentialsOptions options(identity_provider(identity));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  return grpc::experimental::TlsServerCredentials(options);
}

// Receives gRPC's log, which is the only place where it reports a failed handshake.
void log_tls_failure(gpr_log_func_args* entry) {
  static std::atomic<MonoTime> next;
  if (!std::string_view(entry->file).ends_with("ssl_transport_security.cc") || mono_now() < next.load()) return;
  next = mono_now() + kTlsWarningEach;
  spdlog::warn("cannot accept a TLS connection: {} Check this node's clock, and that one CA issued both certificates",
               entry->message);
}

// `address` has passed check_tcp(). Both "[::]" and "0.0.0.0" stand for all addresses of both families.
Result<UniqueFd> listen_on_tcp(const std::string& address) {
  const HostPort endpoint = split_host_port(address, PortRule::kOptional).value_or(HostPort{});
  const bool is_any = endpoint.host == "::" || endpoint.host == "0.0.0.0";
  const bool has_ipv6 = static_cast<bool>(UniqueFd(::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0)));
  const std::string any = has_ipv6 ? "::" : "0.0.0.0";
  ZQ_TRY(const IpAddress ip, IpAddress::parse(is_any ? any : endpoint.host));
  const SocketAddress local = socket_address(ip, endpoint.port);
  UniqueFd fd(::socket(local.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return fail_errno(errno, "cannot listen on " + address);
  const auto set = [&fd](int level, int option, int value) {
    (void)::setsockopt(fd.get(), level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_REUSEADDR, 1);
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, kUnacknowledgedMs);
  if (!ip.is_v4()) set(IPPROTO_IPV6, IPV6_V6ONLY, 0);
  const auto* const name = reinterpret_cast<const sockaddr*>(&local.storage);
  int bound = ::bind(fd.get(), name, local.length);
  if (bound != 0 && errno == EADDRNOTAVAIL) {
    spdlog::warn("this node does not have the address {} yet; controllers can connect once it has", endpoint.host);
    set(IPPROTO_IP, IP_FREEBIND, 1);  // also applies to IPv6
    bound = ::bind(fd.get(), name, local.length);
  }
  if (bound != 0 || ::listen(fd.get(), SOMAXCONN) != 0) return fail_errno(errno, "cannot listen on " + address);
  return fd;
}

int listening_port(const UniqueFd& socket) {
  sockaddr_in6 local{};  // sockaddr_in has its port at the same offset
  socklen_t size = sizeof local;
  (void)::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&local), &size);
  return ntohs(local.sin6_port);
}

// Returns whether the peer of a Unix socket is root or the agent's own user. Logs any other.
bool admit_local_user(const UniqueFd& connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  const bool is_known = ::getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0;
  if (is_known && (peer.uid == 0 || peer.uid == ::geteuid())) return true;
  spdlog::warn("refused a connection to the agent's socket from user {} (process {})", peer.uid, peer.pid);
  return false;
}

}  // namespace

Status Listener::check(const std::vector<std::string>& addresses, const std::string& identity) {
  std::string tcp;
  for (const std::string& address : addresses) {
    if (unix_path(address)) continue;
    ZQ_RETURN_IF_ERROR(check_tcp(address));
    if (!tcp.empty()) {
      return fail(
          ErrorCode::kInput,
          "--listen {}: only one TCP address is allowed, and {} is already given; use [::]:PORT for all addresses",
          address, tcp);
    }
    tcp = address;
  }
  return tcp.empty() ? Status{} : check_identity(identity);
}

Result<std::unique_ptr<Listener>> Listener::open(const std::vector<std::string>& addresses,
                                                 const std::string& identity) {
  ZQ_RETURN_IF_ERROR(check(addresses, identity));
  configure_grpc();
  if (std::getenv("GRPC_VERBOSITY") == nullptr) gpr_set_log_function(log_tls_failure);
  std::unique_ptr<Listener> listener(new Listener);
  for (const std::string& address : addresses) {
    if (const auto path = unix_path(address)) {
      ZQ_TRY(auto socket, listen_on_unix(*path));
      listener->sockets_.push_back({*path, std::move(socket), grpc::InsecureServerCredentials()});
    } else {
      ZQ_TRY(auto socket, listen_on_tcp(address));
      listener->sockets_.push_back({"", std::move(socket), credentials_of(identity)});
    }
  }
  return listener;
}

Status Listener::serve(grpc::Service& service, int& port) {
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(kMaxRequestBytes);
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // it adds a ping to most heartbeats
  for (Socket& socket : sockets_) {
    if (socket.path.empty()) port = listening_port(socket.fd);
    socket.acceptor = builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, socket.credentials);
  }
  builder.RegisterService(&service);
  server_ = builder.BuildAndStart();
  if (!server_) return fail(ErrorCode::kInternal, "cannot start the gRPC server");
  if (port != 0) spdlog::info("listening on TCP port {}", port);
  if (!sockets_.empty()) {
    accept_thread_ = Thread([this](const std::stop_token& stop) { accept_connections(stop); });
  }
  return {};
}

Listener::~Listener() {
  accept_thread_ = {};
  for (const Socket& socket : sockets_) {
    if (!socket.path.empty()) (void)::unlink(socket.path.c_str());
  }
  if (server_) {
    server_->Shutdown(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(kLastAnswersMs, GPR_TIMESPAN)));
  }
}

void Listener::accept_connections(const std::stop_token& stop) {
  std::vector<pollfd> polled;
  for (const Socket& socket : sockets_) polled.push_back({socket.fd.get(), POLLIN, 0});
  // Shutting a listening socket down ends poll().
  const std::stop_callback wake(stop, [this] { (void)::shutdown(sockets_.front().fd.get(), SHUT_RDWR); });
  while (!stop.stop_requested()) {
    if (::poll(polled.data(), polled.size(), -1) < 1) continue;
    for (const Socket& socket : sockets_) {
      UniqueFd connection(::accept4(socket.fd.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      // Without a free descriptor the connection stays queued, and poll() would return at once.
      if (!connection && errno != EAGAIN) sleep_unless_stopped(kAcceptAgainAfter, stop);
      if (!connection || (!socket.path.empty() && !admit_local_user(connection))) continue;
      grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters parameters;
      parameters.listener_fd = socket.fd.get();
      parameters.fd = connection.release();
      socket.acceptor->HandleNewConnection(&parameters);
    }
  }
}

}  // namespace zq
