// TCP sockets in network namespaces, and processes that own them. Header-only.
#pragma once

#include <poll.h>

#include <memory>

#include "tests/support/agent_process.h"

namespace zq::test {

inline UniqueFd listening_socket(const TestNetns& netns, const std::string& address, std::uint16_t port) {
  const SocketAddress own(address, port);
  UniqueFd fd(netns.run([&] { return ::socket(own.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0); }));
  if (::bind(fd.get(), own.get(), own.size) != 0 || ::listen(fd.get(), 100) != 0) throw std::runtime_error("listen");
  return fd;
}

// With SOCK_NONBLOCK in `flags`, it does not wait for the connection.
inline UniqueFd connecting_socket(const TestNetns& netns, const std::string& address, std::uint16_t port,
                                  int flags = 0) {
  const SocketAddress peer(address, port);
  UniqueFd fd(netns.run([&] { return ::socket(peer.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC | flags, 0); }));
  if (::connect(fd.get(), peer.get(), peer.size) != 0 && errno != EINPROGRESS) throw std::runtime_error("connect");
  return fd;
}

// Both ends of a connection from the namespace to a listening_socket().
class TcpConnection {
 public:
  TcpConnection(const TestNetns& from, const UniqueFd& listener) {
    sockaddr_storage storage{};
    auto* const address = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    if (::getsockname(listener.get(), address, &size) != 0) throw std::runtime_error("getsockname");
    client_ = UniqueFd(from.run([&] { return ::socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0); }));
    // Closing resets it, so no packet is left that a later test could meet.
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(client_.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    if (::connect(client_.get(), address, size) != 0) throw std::runtime_error("connect");
    server_ = UniqueFd(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    ::setsockopt(server_.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  }

  // Returns whether a byte from the client reaches the server in time.
  [[nodiscard]] bool carries(std::chrono::milliseconds timeout = std::chrono::seconds(10)) const {
    char byte = 'x';
    pollfd readable{.fd = server_.get(), .events = POLLIN, .revents = 0};
    return ::send(client_.get(), &byte, 1, MSG_NOSIGNAL) == 1 &&
           ::poll(&readable, 1, static_cast<int>(timeout.count())) == 1 && ::recv(server_.get(), &byte, 1, 0) == 1;
  }

 private:
  UniqueFd client_, server_;
};

// Starts the program `sleep` in the namespace, with copies of the sockets.
inline std::unique_ptr<Child> hold_sockets(const TestNetns& netns, const std::vector<int>& sockets) {
  std::vector<UniqueFd> inherited;
  for (const int fd : sockets) inherited.emplace_back(::dup(fd));
  auto child = netns.run([] { return std::make_unique<Child>(std::vector<std::string>{"sleep", "600"}, "/dev/null"); });
  const std::string name = fmt::format("/proc/{}/comm", child->pid());
  if (!wait_until([&] { return read_file(name) == "sleep\n"; })) throw std::runtime_error("sleep");
  return child;
}

}  // namespace zq::test
