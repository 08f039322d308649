#include "tests/e2e/http_on_socket.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <stdexcept>

#include "agent/os/netns.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

std::string read_request(int connection) {
  std::string request;
  std::array<char, 4096> buffer;
  std::size_t whole = std::string::npos;
  while (request.size() < whole) {
    const ssize_t got = ::recv(connection, buffer.data(), buffer.size(), 0);
    if (got <= 0) break;
    request.append(buffer.data(), static_cast<std::size_t>(got));
    const auto end = request.find("\r\n\r\n");
    if (end == std::string::npos || whole != std::string::npos) continue;
    const auto length = request.find("Content-Length: ");
    whole = end + 4 + (length < end ? std::stoul(request.substr(length + 16)) : 0);
  }
  return request;
}

UniqueFd listen_at(int family, const void* address, socklen_t size) {
  UniqueFd listener(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (::bind(listener.get(), static_cast<const sockaddr*>(address), size) != 0 || ::listen(listener.get(), 64) != 0) {
    throw std::runtime_error("a socket for the test");
  }
  return listener;
}

}  // namespace

UniqueFd listen_on(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof(address.sun_path) - 1);
  return listen_at(AF_UNIX, &address, sizeof address);
}

UniqueFd listen_in(const std::string& netns, std::uint16_t port) {
  const UniqueFd there = value_of(open_netns(netns));
  UniqueFd listener;
  const Status done = in_netns(there.get(), [&]() -> Status {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    listener = listen_at(AF_INET, &address, sizeof address);
    return {};
  });
  if (!done) throw std::runtime_error(done.error().message);
  return listener;
}

HttpOnSocket::HttpOnSocket(UniqueFd listener, Answer answer)
    : answer_(std::move(answer)), listener_(std::move(listener)) {
  thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
}

HttpOnSocket::~HttpOnSocket() {
  thread_.request_stop();
  ::shutdown(listener_.get(), SHUT_RDWR);
  thread_.join();
}

void HttpOnSocket::serve(const std::stop_token& stop) const {
  while (true) {
    const int connection = ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC);
    if (connection < 0 || stop.stop_requested()) return;
    const timeval time_limit{.tv_sec = 2, .tv_usec = 0};
    ::setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &time_limit, sizeof time_limit);
    const auto [status, body] = answer_(read_request(connection));
    const std::string text = "HTTP/1.1 " + std::to_string(status) +
                             " X\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
    (void)::send(connection, text.data(), text.size(), MSG_NOSIGNAL);
    ::close(connection);
  }
}

}  // namespace zq::e2e
