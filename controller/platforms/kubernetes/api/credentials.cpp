#include "controller/platforms/kubernetes/api/credentials.h"

#include <absl/time/clock.h>
#include <absl/time/time.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "agent/toml/toml_document.h"
#include "controller/systems/common/json.h"
#include "results/store/redact.h"

namespace zq::kubernetes {
namespace {

// How often a token file is read, and the shortest time between two runs of a plugin.
constexpr Nanos kShortestRenewal = std::chrono::seconds(2);
constexpr Nanos kPluginPoll = std::chrono::milliseconds(20);
constexpr std::size_t kMostPluginOutput = 1 << 20;

std::vector<std::string> plugin_environment(const Context& context) {
  nlohmann::json request{
      {"apiVersion", context.plugin->api_version}, {"kind", "ExecCredential"}, {"spec", {{"interactive", false}}}};
  if (context.plugin->wants_cluster) {
    request["spec"]["cluster"] = {{"server", context.server},
                                  {"certificate-authority-data", to_base64(context.ca_pem)}};
  }
  std::vector<std::string> env = context.plugin->env;
  env.push_back("KUBERNETES_EXEC_INFO=" + json_line(request));
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view own = *entry;
    const auto overrides = [&](const std::string& other) {
      return other.starts_with(own.substr(0, own.find('=') + 1));
    };
    if (std::ranges::none_of(env, overrides)) env.emplace_back(own);
  }
  return env;
}

// Unlike run_and_capture(), this depends neither on the plugin obeying SIGTERM nor on its children closing the pipe.
Result<CapturedOutput> capture_plugin(const Context& context, const std::stop_token& stop) {
  using Group = SubprocessOptions::Group;
  const ExecPlugin& plugin = *context.plugin;
  ZQ_TRY(const UniqueFd input, open_file("/dev/null", O_RDONLY));
  ZQ_TRY(Pipe output, pipe_from_child());
  // A group of its own lets us end the plugin's children too, but could not prompt on a terminal.
  auto child = Subprocess::start({.argv = plugin.argv,
                                  .env = plugin_environment(context),
                                  .stdio = {input.get(), output.write.get(), -1},
                                  .group = ::isatty(STDERR_FILENO) == 1 ? Group::kInherit : Group::kNew,
                                  .death_signal = SIGKILL});
  if (!child) {
    return fail(ErrorCode::kInput, "{}; {}", child.error().message,
                plugin.install_hint.empty() ? "install it" : trim(plugin.install_hint));
  }
  std::string text;
  const MonoTime deadline = mono_now() + plugin.timeout;
  while (mono_now() < deadline && !stop.stop_requested()) {
    const std::optional<int> exit_code = child->wait_until(mono_now() + kPluginPoll);
    drain(output.read, text, kMostPluginOutput + 1);
    if (text.size() > kMostPluginOutput) {
      return fail(ErrorCode::kInput, "{} printed more than {} MiB; it must print only its credentials",
                  plugin.argv.front(), kMostPluginOutput >> 20);
    }
    if (exit_code) return CapturedOutput{*exit_code, std::move(text)};
  }
  return fail(ErrorCode::kInput, "{} did not finish in time; log in until `kubectl get nodes` works",
              plugin.argv.front());
}

// Returns the ExecCredential that the plugin prints. Its messages, such as a login URL, go to standard error.
Result<nlohmann::json> run_plugin(const Context& context, const std::stop_token& stop) {
  ZQ_TRY(const CapturedOutput output, capture_plugin(context, stop));
  nlohmann::json reply = parse_json(output.text);
  auto status = json_texts(reply, {"status"});
  if (output.exit_code == 0 && !(status["token"].empty() && status["clientKeyData"].empty())) return reply;
  return fail(ErrorCode::kInput, "{} exited with {} and printed no credentials; log in until `kubectl get nodes` works",
              context.plugin->argv.front(), output.exit_code);
}

}  // namespace

Result<std::shared_ptr<const Credentials>> Credentials::log_in(Context context, const std::stop_token& stop) {
  std::shared_ptr<Credentials> made(new Credentials(std::move(context)));
  if (const Status started = made->start(stop); !started) {
    return fail(ErrorCode::kInput, "cannot get the credentials for {}: {}", made->context_.server,
                started.error().message);
  }
  return made;
}

Result<std::shared_ptr<const Credentials>> Credentials::from_issuer(Context context, Issuer issuer) {
  context.identity = {};
  context.token_file.clear();
  context.plugin.reset();
  context.headers.clear();
  context.proxy.clear();  // such credentials are for the nodes
  std::shared_ptr<Credentials> made(new Credentials(std::move(context), std::move(issuer)));
  ZQ_RETURN_IF_ERROR(made->start({}));
  return made;
}

Status Credentials::start(const std::stop_token& stop) {
  ZQ_TRY(const std::optional<Nanos> wait, renew(stop));
  if (wait) renewer_ = Thread(std::bind_front(&Credentials::keep_renewing, this, *wait));
  return {};
}

Result<std::optional<Nanos>> Credentials::renew(const std::stop_token& stop) {
  ClientIdentity identity = context_.identity;
  std::optional<Nanos> wait;
  if (!context_.token_file.empty()) {
    ZQ_TRY(const std::string token, read_text_file(context_.token_file));
    identity.token = trim(token);
    if (identity.token.empty()) return fail(ErrorCode::kInput, "{} is empty", context_.token_file);
    wait = kShortestRenewal;
  } else if (issuer_ || (context_.plugin && identity == ClientIdentity{})) {
    ZQ_TRY(const nlohmann::json reply, issuer_ ? issuer_() : run_plugin(context_, stop));
    auto status = json_texts(reply, {"status"});
    identity = {status["token"], status["clientCertificateData"], status["clientKeyData"]};
    // Plugins return a cached token until shortly before it expires, so the waits halve.
    if (absl::Time end; absl::ParseTime(absl::RFC3339_full, status["expirationTimestamp"], &end, nullptr))
      wait = std::max(kShortestRenewal, absl::ToChronoNanoseconds(end - absl::Now()) / 2);
  }
  const MutexLock lock(mutex_);
  if (identity == identity_) return wait;
  if (!identity.token.empty()) remember_secret(identity.token);
  identity_ = std::move(identity);
  ++revision_;
  return wait;
}

void Credentials::keep_renewing(Nanos first_wait, const std::stop_token& stop) {
  for (std::optional<Nanos> wait = first_wait; wait; wait = renew(stop).value_or(kShortestRenewal)) {
    if (!sleep_unless_stopped(*wait, stop)) return;
  }
}

ClientIdentity Credentials::current() const {
  const MutexLock lock(mutex_);
  return identity_;
}

void Credentials::attach(zonequake::HttpQuery& request) const {
  const MutexLock lock(mutex_);
  if (!identity_.token.empty()) (*request.mutable_headers())["Authorization"] = "Bearer " + identity_.token;
  request.clear_repeated_headers();
  for (const auto& [name, value] : context_.headers) {
    zonequake::HttpQuery::Header& header = *request.add_repeated_headers();
    header.set_name(name);
    header.set_value(value);
  }
  request.set_proxy(context_.proxy);
  request.set_cert_pem(identity_.cert_pem);
  request.set_key_pem(identity_.key_pem);
  request.set_ca_pem(context_.ca_pem);
  request.set_server_name(context_.server_name);
  if (context_.insecure) request.set_insecure(true);
}

std::uint64_t Credentials::revision() const {
  const MutexLock lock(mutex_);
  return revision_;
}

}  // namespace zq::kubernetes
