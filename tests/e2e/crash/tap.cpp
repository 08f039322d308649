#include "tests/e2e/crash/tap.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <utility>

#include "agent/os/unix_socket.h"
#include "tests/support/netns_fixture.h"

namespace zq::e2e {
namespace {

constexpr int kLookForStopMs = 50;
constexpr std::size_t kPiece = 1 << 16;

UniqueFd connect_to(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto* const to = reinterpret_cast<const sockaddr*>(&address);
  return ::connect(fd.get(), to, sizeof address) == 0 ? std::move(fd) : UniqueFd();
}

// Returns the bytes that have arrived; none when the other end has gone.
std::string receive(int from) {
  std::array<char, kPiece> bytes{};
  const ssize_t size = ::recv(from, bytes.data(), bytes.size(), 0);
  return {bytes.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

bool pass_on(int to, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t size = ::send(to, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(size));
  }
  return true;
}

}  // namespace

Tap::Tap(const std::string& path, std::string agent)
    : agent_(std::move(agent)), listener_(test::value_of(listen_on_unix(path))) {
  doorman_ = std::jthread([this](const std::stop_token& stop) { welcome(stop); });
}

void Tap::on_call(Call call) {
  const std::lock_guard lock(mutex_);
  call_ = std::move(call);
}

void Tap::welcome(const std::stop_token& stop) {
  pollfd container_port{listener_.get(), POLLIN, 0};
  while (!stop.stop_requested()) {
    if (::poll(&container_port, 1, kLookForStopMs) < 1) continue;
    UniqueFd controller(::accept4(container_port.fd, nullptr, nullptr, SOCK_CLOEXEC));
    UniqueFd agent = connect_to(agent_);
    if (!controller || !agent) continue;  // the controller sees an unreachable agent
    relays_.emplace_back([this, controller = std::move(controller),
                          agent = std::move(agent)](const std::stop_token& end) { relay(end, controller, agent); });
  }
}

void Tap::relay(const std::stop_token& stop, const UniqueFd& controller, const UniqueFd& agent) {
  std::string seen;
  std::array<pollfd, 2> ends{{{controller.get(), POLLIN, 0}, {agent.get(), POLLIN, 0}}};
  bool open = true;
  while (open && !stop.stop_requested()) {
    if (::poll(ends.data(), ends.size(), kLookForStopMs) < 1) continue;
    if (ends[0].revents != 0) open = pass_request(controller.get(), agent.get(), seen);
    if (open && ends[1].revents != 0) {
      const std::string answer = receive(agent.get());
      open = !answer.empty() && pass_on(controller.get(), answer);
    }
  }
  (void)::shutdown(controller.get(), SHUT_RDWR);
  (void)::shutdown(agent.get(), SHUT_RDWR);
}

bool Tap::pass_request(int controller, int agent, std::string& seen) {
  const std::string bytes = receive(controller);
  if (bytes.empty()) return false;
  Call call;
  {
    // A call's name is in plain text when a connection has it for the first time (RFC 7541, 6.2.1).
    const std::lock_guard lock(mutex_);
    seen += bytes;
    const bool is_it = !call_.method.empty() && seen.find("/zonequake.Agent/" + call_.method) != std::string::npos;
    if (is_it) call = std::exchange(call_, {});
    constexpr std::size_t kLongestName = 64;
    if (seen.size() > kLongestName) seen.erase(0, seen.size() - kLongestName);
  }
  if (call.before) call.before();
  const bool passed = pass_on(agent, bytes);
  if (call.after) call.after();
  return passed;
}

}  // namespace zq::e2e
