#include "agent/session/listener.h"

#include <grpcpp/security/tls_credentials_options.h>
#include <poll.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/api/identity.h"
#include "agent/api/tls.h"
#include "agent/base/ip.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/os/unix_socket.h"
#include "agent/session/configuration.h"

namespace zq {
namespace {

constexpr int kMaxRequestBytes = 64 << 20;  // fits a run with a million IP prefixes
constexpr std::int64_t kLastAnswersMs = 500;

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
    return tl::unexpected(Error(ip.error()).with_context("--listen " + address));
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
  if (!certificate) return tl::unexpected(std::move(certificate).error().with_context(identity));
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
  std::unique_ptr<Listener> listener(new Listener);
  for (const std::string& address : addresses) {
    if (const auto path = unix_path(address)) {
      ZQ_TRY(auto socket, listen_on_unix(*path));
      listener->unix_sockets_.push_back({*path, std::move(socket)});
    } else {
      listener->tcp_ = address;
      listener->credentials_ = credentials_of(identity);
    }
  }
  return listener;
}

Status Listener::serve(grpc::Service& service, int& port) {
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(kMaxRequestBytes);
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // it adds a ping to most heartbeats
  if (!tcp_.empty()) builder.AddListeningPort(tcp_, credentials_, &port);
  if (!unix_sockets_.empty()) {
    acceptor_ = builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, grpc::InsecureServerCredentials());
  }
  builder.RegisterService(&service);
  server_ = builder.BuildAndStart();
  if (!server_) {
    return fail(ErrorCode::kInput, "cannot listen on {}: is it an address of this machine, and is the port free?",
                tcp_);
  }
  if (!tcp_.empty()) spdlog::info("listening on TCP port {}", port);
  if (acceptor_) {
    accept_thread_ = Thread([this](const std::stop_token& stop) { accept_connections(stop); });
  }
  return {};
}

Listener::~Listener() {
  accept_thread_ = {};
  for (const UnixSocket& unix_socket : unix_sockets_) (void)::unlink(unix_socket.path.c_str());
  if (server_) {
    server_->Shutdown(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(kLastAnswersMs, GPR_TIMESPAN)));
  }
}

void Listener::accept_connections(const std::stop_token& stop) {
  std::vector<pollfd> polled;
  for (const UnixSocket& unix_socket : unix_sockets_) polled.push_back({unix_socket.socket.get(), POLLIN, 0});
  // Shutting a listening socket down ends poll().
  const std::stop_callback wake(stop, [this] { (void)::shutdown(unix_sockets_.front().socket.get(), SHUT_RDWR); });
  while (!stop.stop_requested()) {
    if (::poll(polled.data(), polled.size(), -1) < 1) continue;
    for (const pollfd& socket : polled) {
      if (socket.revents == 0) continue;
      UniqueFd connection(::accept4(socket.fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (!connection) continue;
      ucred peer{};
      socklen_t size = sizeof peer;
      if (::getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
          (peer.uid != 0 && peer.uid != ::geteuid())) {
        spdlog::warn("refused a connection to the agent's socket from user {} (process {})", peer.uid, peer.pid);
        continue;
      }
      grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters parameters;
      parameters.listener_fd = socket.fd;
      parameters.fd = connection.release();
      acceptor_->HandleNewConnection(&parameters);
    }
  }
}

}  // namespace zq
