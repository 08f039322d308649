#include "agent/session/serve.h"

#include <fmt/ranges.h>
#include <poll.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "agent/os/names.h"
#include "agent/os/shortage.h"
#include "agent/session/listener.h"
#include "agent/session/permissions.h"
#include "agent/session/records.h"
#include "agent/session/service.h"
#include "agent/session/session.h"
#include "agent/toml/names.h"

namespace zq {
namespace {

// Returns the host name in the form that cluster files use: "db01" for DB01.
std::string host_name() {
  const std::string plain = plain_name(own_host_name(), NameRule::kHost);
  return plain.empty() ? own_host_name() : plain;
}

void warn_of_restart(const std::string& path, const Configuration& before, const Configuration& now) {
  std::vector<std::string> keys;
  if (now.node != before.node) keys.emplace_back("node");
  if (now.listen != before.listen) keys.emplace_back("listen");
  if (now.identity != before.identity) keys.emplace_back("identity");
  if (now.state_dir != before.state_dir) keys.emplace_back("state_dir");
  if (!keys.empty()) spdlog::warn("{}: cannot reload '{}'; restart the agent", path, fmt::join(keys, "', '"));
}

// Reloads the safety limits and the authorised controllers. The other settings take effect only when the agent starts.
void read_limits_again(const ServeOptions& options, Permissions& permissions) {
  const std::string& path = options.configured_by;
  auto configuration = read_configuration(path);
  if (!configuration) {
    spdlog::error("cannot reload the configuration, keeping the previous one: {}", configuration.error().message);
    return;
  }
  warn_of_restart(path, options.from_file, *configuration);
  permissions.replace(std::move(configuration->limits));
  spdlog::info("{}: reloaded limits and controllers", path);
}

// Returns upon SIGTERM or SIGINT.
void wait_for_end(const UniqueFd& signals, const ServeOptions& options, Permissions& permissions) {
  pollfd polled{signals.get(), POLLIN, 0};
  signalfd_siginfo signal{};
  while (true) {
    if (::poll(&polled, 1, -1) < 1) continue;
    if (::read(signals.get(), &signal, sizeof signal) != sizeof signal) continue;
    if (signal.ssi_signo != SIGHUP) return;
    if (!options.configured_by.empty()) read_limits_again(options, permissions);
  }
}

}  // namespace

Result<UniqueFd> take_signals(std::initializer_list<int> signals) {
  sigset_t taken;
  ::sigemptyset(&taken);
  for (const int signal : signals) ::sigaddset(&taken, signal);
  sigset_t blocked = taken;
  ::sigaddset(&blocked, SIGPIPE);
  if (const int error = ::pthread_sigmask(SIG_BLOCK, &blocked, nullptr); error != 0) {
    return fail_errno(error, "blocking signals");
  }
  UniqueFd fd(::signalfd(-1, &taken, SFD_CLOEXEC | SFD_NONBLOCK));
  if (!fd) return fail_errno(errno, "making a signal descriptor");
  return fd;
}

Status serve(const ServeOptions& options) {
  remove_oom_protection();  // only the guardian stays exempt from the OOM killer
  allow_many_descriptors();
  const Configuration& configuration = options.configuration;
  const std::string node = configuration.node.empty() ? host_name() : configuration.node;
  ZQ_TRY(const UniqueFd lock, lock_state_dir(configuration.state_dir));
  // Block the signals before any thread starts that could receive them.
  ZQ_TRY(const UniqueFd signals, take_signals({SIGTERM, SIGINT, SIGHUP}));
  ZQ_TRY(auto listener, Listener::open(configuration.listen, configuration.identity));

  const auto permissions = std::make_shared<Permissions>(configuration.limits);
  ZQ_TRY(const auto session, Session::open(node, configuration.state_dir, OwnNetwork(options.netns), permissions));
  int port = 0;
  const auto service = make_service(*session, {.node = node,
                                               .load_program = options.load_program,
                                               .identity = configuration.identity,
                                               .permissions = permissions,
                                               .control_port = &port});
  ZQ_RETURN_IF_ERROR(listener->serve(*service, port));
  spdlog::info("node {}: zonequake-agent {} listens on {}", node, ZQ_VERSION, fmt::join(configuration.listen, " and "));

  wait_for_end(signals, options, *permissions);
  spdlog::info("node {}: shutting down", node);
  session->release("the agent was stopped");
  listener.reset();  // the listener uses the service and the session, so destroy it first
  return {};
}

}  // namespace zq
