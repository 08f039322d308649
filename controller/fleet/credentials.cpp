#include "controller/fleet/credentials.h"

#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <functional>

#include "agent/api/tls.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/os/names.h"
#include "agent/os/unix_socket.h"

namespace zq {
namespace {

constexpr const char* kSystemWide = "/etc/zonequake/identity.pem";
constexpr int kMaxReplyBytes = 64 << 20;
constexpr int kBufferBytes = 2048;
constexpr Nanos kDirectPoll = std::chrono::milliseconds(10);

using Provider = std::shared_ptr<grpc::experimental::CertificateProviderInterface>;

Result<Provider> load_own_certificate() {
  ZQ_RETURN_IF_ERROR(own_certificate());
  ZQ_TRY(const std::string pem, read_file(identity_path()));
  // gRPC parses and keeps these for every connection. So our own certificate, the first, is not among the trusted ones,
  // and a single CA is not in the chain, to which OpenSSL adds it.
  constexpr const char* kBegin = "-----BEGIN CERTIFICATE";
  const std::size_t second = std::min(pem.find(kBegin, pem.find(kBegin) + 1), pem.size());
  const std::string chain = pem.rfind(kBegin) == second ? pem.substr(0, second) : pem;
  return std::make_shared<grpc::experimental::StaticDataCertificateProvider>(
      second < pem.size() ? pem.substr(second) : pem,
      std::vector<grpc::experimental::IdentityKeyCertPair>{{pem, chain}});
}

// Without a `verifier`, the agent's certificate must match the channel's target name.
std::shared_ptr<grpc::ChannelCredentials> make_credentials(
    const Provider& identity, std::shared_ptr<grpc::experimental::CertificateVerifier> verifier = nullptr) {
  grpc::experimental::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(identity);
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  if (verifier) options.set_certificate_verifier(std::move(verifier));
  return grpc::experimental::TlsCredentials(options);
}

grpc::ChannelArguments channel_arguments() {
  // An idle connection need not keep 34 KiB of TLS buffers. gRPC has no option for that, but OpenSSL has a hook.
  // Connections inherit their context's mode. Their own hook runs too early to set it in OpenSSL 3.5.
  const auto on_new = [](void* context, void*, CRYPTO_EX_DATA*, int, long, void*) {
    SSL_CTX_set_mode(static_cast<SSL_CTX*>(context), SSL_MODE_RELEASE_BUFFERS);
  };
  [[maybe_unused]] static const int kHook = SSL_CTX_get_ex_new_index(0, nullptr, on_new, nullptr, nullptr);
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kMaxReplyBytes);
  // Channels to different agents must not share a connection, which gRPC would do if their arguments are equal.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // With thousands of channels, every filter, ping and buffer counts.
  arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_DEADLINE_CHECKS, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  arguments.SetInt(GRPC_ARG_TSI_MAX_FRAME_SIZE, kBufferBytes);
  arguments.SetInt(GRPC_ARG_TCP_READ_CHUNK_SIZE, kBufferBytes);
  return arguments;
}

// The node name in an agent's certificate. gRPC's threads write it.
struct ShownName {
  Mutex mutex;
  std::string name ZQ_GUARDED_BY(mutex);
};

// Accepts any agent certificate and records its node name. gRPC has already verified the signature of the CA.
class AnyAgent final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  explicit AnyAgent(std::shared_ptr<ShownName> shown) : shown_(std::move(shown)) {}

  bool Verify(grpc::experimental::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*async_callback*/, grpc::Status* status) override {
    *status = grpc::Status(grpc::StatusCode::UNAUTHENTICATED, "the certificate is not an agent certificate");
    for (const grpc::string_ref& uri : request->uri_names()) {
      auto identity = read_identity({uri.data(), uri.size()});
      if (!identity || identity->role != Role::kAgent) continue;
      const MutexLock lock(shown_->mutex);
      shown_->name = std::move(identity->name);
      *status = grpc::Status::OK;
    }
    return true;
  }
  void Cancel(grpc::experimental::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  const std::shared_ptr<ShownName> shown_;
};

}  // namespace

std::string identity_in_home(const std::string& home) { return home + "/.config/zonequake/identity.pem"; }

std::string identity_path() {
  if (const char* named = std::getenv("ZONEQUAKE_IDENTITY"); named != nullptr) return named;
  const char* const home = std::getenv("HOME");
  const std::string own = identity_in_home(home == nullptr ? "" : home);
  std::error_code hidden;  // an inaccessible folder counts as having no identity
  return !std::filesystem::exists(own, hidden) && std::filesystem::exists(kSystemWide, hidden) ? kSystemWide : own;
}

Result<Certificate> own_certificate() {
  const std::string path = identity_path();
  const auto pem = read_file(path, /*most_mib=*/1);
  if (!pem) {
    return fail(ErrorCode::kInput,
                "cannot connect to the agent over TCP without a client certificate: {}; create one with "
                "'zonequake agents pki issue operator NAME' and set $ZONEQUAKE_IDENTITY to its path",
                pem.error().message);
  }
  auto certificate = read_certificate(*pem);
  if (!certificate) return std::unexpected(std::move(certificate).error().with_context(path));
  const auto& [role, name] = certificate->identity;
  if (role == Role::kAgent) {
    return fail(ErrorCode::kInput, "cannot use {} as the controller's identity: it belongs to the agent of {}", path,
                name);
  }
  if (certificate->until_ns < wall_now_ns()) {
    return fail(ErrorCode::kInput,
                "{}: your certificate expired at {}, so agents reject it over TCP; create a new one with "
                "'zonequake agents pki issue {} {}'",
                path, format_wall(certificate->until_ns), to_string(role), name);
  }
  return certificate;
}

std::string user_at_host() {
  const char* user = std::getenv("SUDO_USER");
  if (user == nullptr) user = std::getenv("USER");
  return fmt::format("{}@{}", user == nullptr ? "root" : user, own_host_name());
}

std::string own_identity_name() {
  std::string name;
  for (const char letter : lower_case(user_at_host())) {
    if (check_identity_name("x" + std::string(1, letter))) name += letter;
  }
  return name.substr(0, 63);
}

std::string audit_path() {
  const char* const state = std::getenv("XDG_STATE_HOME");
  const char* const home = std::getenv("HOME");
  const std::string folder =
      state != nullptr ? std::string(state) : fmt::format("{}/.local/state", home == nullptr ? "" : home);
  return folder + "/zonequake/audit.log";
}

Connector::Connector(const Cluster& cluster, const std::vector<std::string>& addresses,
                     std::unique_ptr<ManagedAgents> managed)
    : managed_(std::move(managed)) {
  const std::optional<Nanos> timeout = managed_ ? managed_->forwards_after() : std::nullopt;
  if (timeout && !reaches_managed(cluster, addresses, *timeout)) managed_->forward();
}

bool Connector::reaches_managed(const Cluster& cluster, const std::vector<std::string>& addresses, Nanos timeout) {
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const std::string& node = cluster.nodes[i].name;
    if (!split_host_port(addresses[i]) || !managed_->has_agent_on(node)) continue;
    if (auto channel = connect(node, addresses[i])) channels.push_back(std::move(*channel));
  }
  const auto is_ready = [](const auto& channel) {
    return channel->GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_READY;
  };
  const MonoTime deadline = mono_now() + timeout;
  while (!channels.empty() && std::ranges::none_of(channels, is_ready)) {
    if (mono_now() > deadline) return false;
    // A handshake makes progress only while a thread waits for its channel.
    std::ranges::rotate(channels, channels.begin() + 1);
    channels.front()->WaitForConnected(std::chrono::system_clock::now() + kDirectPoll);
  }
  return true;
}

std::string Connector::forwarding_failure(const std::string& node) const {
  return managed_ ? managed_->forwarding_failure(node) : "";
}

Result<ControlPath> Connector::control_path() const { return managed_ ? managed_->control_path() : ControlPath{}; }

Result<std::shared_ptr<grpc::Channel>> Connector::connect(const std::string& node, const std::string& address) {
  configure_grpc();
  const MutexLock lock(connecting_);
  grpc::ChannelArguments arguments = channel_arguments();
  if (unix_path(address)) {
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, node);  // as with TLS
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  }
  // Agent certificates contain node names, not addresses.
  arguments.SetString(GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, node);
  // A node without a managed agent may have one that was installed from a package.
  std::error_code hidden;
  if (managed_ && (managed_->has_agent_on(node) || !std::filesystem::exists(identity_path(), hidden))) {
    ZQ_TRY(const AgentRoute route, managed_->route(node, address));
    const std::string& own = route.identity_pem;
    return grpc::CreateCustomChannel(route.target, grpc::SslCredentials({route.trusted_pem, own, own}), arguments);
  }
  if (!tls_) {
    auto identity = load_own_certificate();
    if (!identity) return std::unexpected(std::move(identity).error().with_context(node));
    tls_ = make_credentials(*identity);
  }
  return grpc::CreateCustomChannel(address, tls_, arguments);
}

std::vector<std::string> names_of_agents(const std::vector<std::string>& addresses, Nanos timeout) {
  configure_grpc();
  std::vector<std::string> names(addresses.size());
  std::vector<std::shared_ptr<grpc::Channel>> channels(addresses.size());
  std::vector<std::shared_ptr<ShownName>> shown(addresses.size());
  Provider identity;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    if (unix_path(addresses[i])) continue;
    if (!identity) identity = load_own_certificate().value_or(nullptr);
    if (!identity) return names;
    shown[i] = std::make_shared<ShownName>();
    const auto verifier = grpc::experimental::ExternalCertificateVerifier::Create<AnyAgent>(shown[i]);
    channels[i] = grpc::CreateCustomChannel(addresses[i], make_credentials(identity, verifier), channel_arguments());
    (void)channels[i]->GetState(/*try_to_connect=*/true);
  }
  const auto deadline = std::chrono::system_clock::now() + timeout;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    if (!channels[i]) continue;
    auto state = channels[i]->GetState(true);
    while (state != GRPC_CHANNEL_READY && state != GRPC_CHANNEL_TRANSIENT_FAILURE &&
           channels[i]->WaitForStateChange(state, deadline)) {
      state = channels[i]->GetState(true);
    }
    const MutexLock lock(shown[i]->mutex);
    names[i] = shown[i]->name;
  }
  return names;
}

Status check_listener(const std::string& address) {
  const auto path = unix_path(address);
  if (!path) return {};
  ZQ_TRY(const auto listener, who_listens(*path));
  if (!listener || listener->user == 0 || listener->user == ::geteuid()) return {};
  // Under sudo, a forwarded socket belongs to the user who called sudo.
  const char* const caller = ::geteuid() == 0 ? std::getenv("SUDO_UID") : nullptr;
  if (caller != nullptr && listener->user && std::to_string(*listener->user) == caller) return {};
  return fail(ErrorCode::kRefused,
              "cannot trust the agent socket {}: it belongs to {}, who is neither root nor you; put "
              "agent sockets in a folder that only root can write to",
              address, listener->user ? fmt::format("user {}", *listener->user) : "an unknown user");
}

}  // namespace zq
