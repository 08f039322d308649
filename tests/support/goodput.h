// Measures TCP's goodput between two namespaces.
#pragma once

#include <netinet/tcp.h>

#include <future>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "agent/os/bulk.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {

struct TcpPath {
  const TestNetns& from;
  const TestNetns& to;
  std::string address;  // address in `to`
  int mark = 0;         // SO_MARK of the packets from `from`
};

namespace detail {

inline UniqueFd measuring_socket(const TestNetns& netns, const SocketAddress& peer) {
  UniqueFd fd = netns.run([&] { return UniqueFd(::socket(peer.get()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0)); });
  // Closing resets the connection, so that nothing lingers in the queue under test.
  const linger at_once{1, 0};
  if (!fd || ::setsockopt(fd.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once) != 0) {
    throw std::runtime_error("a TCP socket");
  }
  return fd;
}

inline void set_timeouts(int fd, Nanos timeout) {
  using namespace std::chrono_literals;
  const timeval wait{timeout / 1s, (timeout % 1s) / 1us};
  (void)::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
  (void)::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
}

inline double receive(int listener, Nanos lead, Nanos span) {
  const UniqueFd peer(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
  if (!peer) throw std::runtime_error("no client connected");
  set_timeouts(peer.get(), std::chrono::seconds(20));
  std::vector<char> buffer(1 << 18);
  const MonoTime begin = mono_now() + lead;
  MonoTime first{};
  double bytes = 0;  // received since `first`
  for (;;) {
    const ssize_t got = ::recv(peer.get(), buffer.data(), buffer.size(), 0);
    if (got <= 0) throw std::runtime_error("the stream broke off");
    bytes += static_cast<double>(got);
    const MonoTime now = mono_now();
    if (now < begin || !has_read_all(peer.get())) continue;
    if (first == MonoTime{}) {
      first = now;
      bytes = 0;
    } else if (now >= first + span) {
      return bytes * 8 / to_seconds(now - first);
    }
  }
}

}  // namespace detail

// Bits per second of payload during `span`, which begins `lead` after the connection: what buffers
// and bursts let through at the start is over by then.
[[nodiscard]] inline double tcp_goodput(const TcpPath& path, Nanos lead, Nanos span) {
  using namespace std::chrono_literals;
  const SocketAddress target(path.address, 5201);
  const UniqueFd listener = detail::measuring_socket(path.to, target);
  const int on = 1;
  (void)::setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  keep_windows_open(listener.get());
  if (::bind(listener.get(), target.get(), target.size) != 0 || ::listen(listener.get(), 1) != 0) {
    throw std::runtime_error("listening on " + path.address);
  }
  detail::set_timeouts(listener.get(), 20s);
  const UniqueFd sender = detail::measuring_socket(path.from, target);
  detail::set_timeouts(sender.get(), 200ms);
  // Reno fills whatever pipe there is. BBR, where that is the machine's default, sends what it
  // thinks the path can carry, at times a tenth too little.
  if (::setsockopt(sender.get(), IPPROTO_TCP, TCP_CONGESTION, "reno", 4) != 0 ||
      ::setsockopt(sender.get(), SOL_SOCKET, SO_MARK, &path.mark, sizeof path.mark) != 0) {
    throw std::runtime_error("setting up the sender");
  }

  auto received = std::async(std::launch::async, [&] { return detail::receive(listener.get(), lead, span); });
  const std::vector<char> data(1 << 16, 'z');
  // The connection itself may be slow where delays are long.
  const MonoTime time_limit = mono_now() + 20s;
  while (::connect(sender.get(), target.get(), target.size) != 0 && errno != EISCONN) {
    if (mono_now() > time_limit) break;
  }
  while (received.wait_for(0s) != std::future_status::ready) {
    if (::send(sender.get(), data.data(), data.size(), MSG_NOSIGNAL) < 0 && errno != EAGAIN) break;
  }
  return received.get();
}

}  // namespace zq::test
