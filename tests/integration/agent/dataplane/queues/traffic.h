// Real traffic between two namespaces, measured.
#pragma once

#include <poll.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <thread>
#include <vector>

#include "tests/support/netns_fixture.h"

namespace zq::test {

using namespace std::chrono_literals;

inline void set_mark(int fd, std::int32_t mark) {
  if (mark != 0 && ::setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof mark) != 0) {
    throw std::runtime_error("SO_MARK");
  }
}

// Answers every datagram.
class Echo {
 public:
  Echo(const TestNetns& netns, const std::string& address, std::uint16_t port)
      : socket_(netns, address, port), thread_([this] { serve(); }) {}
  ~Echo() {
    stop_ = true;
    thread_.join();
  }
  Echo(const Echo&) = delete;
  Echo& operator=(const Echo&) = delete;

 private:
  void serve() const {
    std::array<char, 2048> buffer{};
    while (!stop_) {
      pollfd wait{socket_.fd(), POLLIN, 0};
      if (::poll(&wait, 1, 10) <= 0) continue;
      sockaddr_storage from{};
      socklen_t size = sizeof from;
      const ssize_t length = ::recvfrom(socket_.fd(), buffer.data(), buffer.size(), MSG_DONTWAIT,
                                        reinterpret_cast<sockaddr*>(&from), &size);
      if (length > 0) {
        (void)::sendto(socket_.fd(), buffer.data(), static_cast<std::size_t>(length), 0,
                       reinterpret_cast<sockaddr*>(&from), size);
      }
    }
  }
  UdpSocket socket_;
  std::atomic<bool> stop_ = false;
  std::thread thread_;
};

// Median round trip of some datagrams, one after the other; those that are lost do not count.
inline Nanos median_round_trip(const TestNetns& from, const std::string& own, const std::string& peer,
                               std::uint16_t port, int count = 21, std::int32_t mark = 0) {
  const UdpSocket socket(from, own, 0);
  set_mark(socket.fd(), mark);
  std::vector<Nanos> times;
  for (int i = 0; i < count; ++i) {
    const auto start = std::chrono::steady_clock::now();
    if (socket.send(peer, port) != 0 || !socket.receive(3s)) continue;
    times.emplace_back(std::chrono::steady_clock::now() - start);
  }
  if (times.empty()) throw std::runtime_error("no answer from " + peer);
  std::ranges::sort(times);
  return times[times.size() / 2];
}

}  // namespace zq::test
