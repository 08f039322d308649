#include "tests/e2e/datagrams.h"

#include <netinet/in.h>
#include <poll.h>

#include <cstring>

namespace zq::e2e {
namespace {

constexpr std::uint16_t kPort = 7007;

bool is_v6(const std::string& address) { return address.find(':') != std::string::npos; }

// The address need not be there yet.
UniqueFd open_socket(const test::TestNetns& netns, const std::string& address, std::uint16_t port) {
  return netns.run([&] {
    const test::SocketAddress local(address, port);
    UniqueFd fd(::socket(local.get()->sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    const int on = 1;
    const int buffer = 16 << 20;
    (void)::setsockopt(fd.get(), SOL_SOCKET, SO_RCVBUFFORCE, &buffer, sizeof buffer);
    (void)::setsockopt(fd.get(), IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
    if (is_v6(address)) (void)::setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
    if (!fd || ::bind(fd.get(), local.get(), local.size) != 0) {
      throw std::runtime_error("bind " + address + ": " + std::strerror(errno));
    }
    return fd;
  });
}

}  // namespace

Datagrams::~Datagrams() {
  if (taker_.joinable()) (void)stop();
}

std::size_t Datagrams::add_host(const test::TestNetns& netns) {
  hosts_.push_back(&netns);
  arrivals_.push_back(open_socket(netns, "0.0.0.0", kPort));
  arrivals_.push_back(open_socket(netns, "::", kPort));
  return hosts_.size() - 1;
}

std::size_t Datagrams::add_endpoint(std::size_t host, const std::string& address) {
  endpoints_.push_back({host, address, open_socket(*hosts_[host], address, 0)});
  return endpoints_.size() - 1;
}

void Datagrams::start(std::chrono::milliseconds every) {
  sending_ = taking_ = true;
  taker_ = std::thread([this] {
    while (taking_) take();
  });
  sender_ = std::thread([this, every] {
    for (MonoTime next = mono_now(); sending_; next += every) {
      std::this_thread::sleep_until(next);
      send_all();
    }
  });
}

std::vector<Datagram> Datagrams::stop() {
  sending_ = false;
  sender_.join();
  std::this_thread::sleep_for(std::chrono::seconds(1));
  taking_ = false;
  taker_.join();
  for (const Arrival& arrival : taken_) {
    sent_[arrival.number].arrived = arrival.at;
    sent_[arrival.number].taken_by = arrival.host;
  }
  return std::move(sent_);
}

void Datagrams::send_all() {
  for (std::size_t from = 0; from < endpoints_.size(); ++from) {
    for (std::size_t to = 0; to < endpoints_.size(); ++to) {
      const Endpoint& sender = endpoints_[from];
      const Endpoint& target = endpoints_[to];
      if (sender.host == target.host || is_v6(sender.address) != is_v6(target.address)) continue;
      const std::size_t number = sent_.size();
      const test::SocketAddress address(target.address, kPort);
      const MonoTime now = mono_now();
      // The host cannot send while the address or a route is missing.
      if (::sendto(sender.socket.get(), &number, sizeof number, 0, address.get(), address.size) < 0) {
        continue;
      }
      sent_.push_back({.from = from, .to = to, .sent = now, .arrived = {}});
    }
  }
}

void Datagrams::take() {
  std::vector<pollfd> waiting;
  for (const UniqueFd& socket : arrivals_) waiting.push_back({socket.get(), POLLIN, 0});
  if (::poll(waiting.data(), waiting.size(), 50) <= 0) return;
  for (std::size_t i = 0; i < arrivals_.size(); ++i) {
    std::size_t number = 0;
    while (::recv(arrivals_[i].get(), &number, sizeof number, 0) == sizeof number) {
      taken_.push_back({.number = number, .at = mono_now(), .host = i / 2});
    }
  }
}

}  // namespace zq::e2e
